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
	for _, line := range t.requestFlags {
		r, err := pasted.ParseRequest(line)
		if err != nil {
			return nil, fmt.Errorf("--request %q: %w", line, err)
		}
		all = append(all, r)
	}
	t.collectRequestSecrets("--request", all)
	if t.requestsFile == "" {
		return all, nil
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
	for _, line := range t.logins {
		r, err := pasted.ParseRequest(line)
		if err != nil {
			return nil, fmt.Errorf("--login: %w", err)
		}
		all = append(all, r)
	}
	t.collectRequestSecrets("--login", all)
	return all, nil
}
