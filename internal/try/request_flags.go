package try

import (
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/sequitur-kv/sequitur/cmd/try/pasted"
	"github.com/sequitur-kv/sequitur/netsim/program/web"
)

// parseRequests parses --request and --requests.
func (t *serviceCommand) parseRequests() (all web.Requests, err error) {
	if all, err = t.parseRequestFlag("--request", t.requestFlags); err != nil || t.requestsFile == "" {
		return all, err
	}
	text, err := os.ReadFile(t.requestsFile)
	if err != nil {
		return nil, fmt.Errorf("--requests: %w", err)
	}
	more, err := pasted.ParseFile(text)
	if err != nil {
		t.secrets.AddText(t.requestsFile, string(text)) // the error may quote a line
		return nil, fmt.Errorf("--requests %s: %w", t.requestsFile, err)
	}
	t.collectRequestSecrets(t.requestsFile, more)
	return append(all, more...), nil
}

// parseLoginRequests parses --login, and validates --header.
func (t *serviceCommand) parseLoginRequests() (all web.Requests, err error) {
	for _, line := range t.headers {
		if name, _, found := strings.Cut(line, ":"); !found || strings.ContainsAny(name, " \t") || name == "" || strings.ContainsAny(line, "\r\n") {
			return nil, errors.New(`--header: want one line of the form "NAME: VALUE", such as "X-API-Key: secret"`)
		}
	}
	return t.parseRequestFlag("--login", t.logins)
}

func (t *serviceCommand) parseRequestFlag(flag string, values []string) (all web.Requests, err error) {
	for i, line := range values {
		r, err := pasted.ParseRequest(line)
		if err != nil {
			return nil, fmt.Errorf("%s number %d: %w", flag, i+1, err)
		}
		all = append(all, r)
	}
	t.collectRequestSecrets(flag, all)
	return all, nil
}
