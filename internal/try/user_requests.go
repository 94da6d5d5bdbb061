package try

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"strings"

	"github.com/sequitur-kv/sequitur/internal/base/words"
	"github.com/sequitur-kv/sequitur/internal/try/pasted"
	"github.com/sequitur-kv/sequitur/internal/try/scenario"
	"github.com/sequitur-kv/sequitur/netsim/program/web"
)

// userRequests holds the requests and checks from the flags and the scenario file.
type userRequests struct {
	named    web.Requests // all requests except the login
	login    web.Requests
	scenario scenario.Scenario
	checks   []string // the queries that must return no rows
}

// readScenario adds the scenario file to u, if there is one and no flag specifies requests.
func (t *serviceCommand) readScenario(u *userRequests) error {
	data, err := os.ReadFile(t.options.scenarioPath())
	switch hasRequests := len(u.named)+len(u.login) > 0; {
	case t.options.drafting && err == nil:
		return fmt.Errorf("%s already exists; remove it, or choose another name with --scenario", t.options.scenarioPath())
	case t.options.drafting, t.options.scenarioFile == "" && errors.Is(err, fs.ErrNotExist):
		return nil
	case t.options.scenarioFile == "" && hasRequests:
		t.log.warn(t.options.scenarioPath() + " was ignored, because the command line specifies requests")
		return nil
	case hasRequests:
		return errors.New("--scenario cannot be combined with --request, --requests or --login")
	case err != nil:
		return fmt.Errorf("reading the scenario: %w", err)
	}
	u.scenario, err = scenario.Parse(t.options.scenarioPath(), data, func(name string) (string, bool) {
		value, found := os.LookupEnv(name)
		if strings.HasPrefix(name, "HURL_SECRET_") { // even if the rest of the name looks harmless
			t.secrets.Add("the environment", name, value)
		}
		if found {
			t.secrets.AddSetting("the environment", name, value)
		}
		return value, found
	})
	if err != nil {
		return err
	}
	t.log.warn(u.scenario.Warnings...)
	for _, e := range u.scenario.Entries {
		if t.collectRequestSecrets(t.options.scenarioPath(), web.Requests{e.Request}); e.Login {
			u.login = append(u.login, e.Request)
		} else {
			u.named = append(u.named, e.Request)
		}
	}
	t.log.printLine("reads", "%s: %s, %s", t.options.scenarioPath(), words.Counted(len(u.scenario.Entries), "request"), words.Counted(len(u.scenario.Checks), "check"))
	return nil
}

// parseRequests parses --request and --requests.
func (c console) parseRequests(o *serviceOptions) (all web.Requests, err error) {
	if all, err = c.parseRequestFlag("--request", o.requestFlags); err != nil || o.requestsFile == "" {
		return all, err
	}
	text, err := os.ReadFile(o.requestsFile)
	if err != nil {
		return nil, fmt.Errorf("--requests: %w", err)
	}
	more, err := pasted.ParseFile(text)
	if err != nil {
		c.secrets.AddText(o.requestsFile, string(text)) // the error may quote a line
		return nil, fmt.Errorf("--requests %s: %w", o.requestsFile, err)
	}
	c.collectRequestSecrets(o.requestsFile, more)
	return append(all, withMethods(more)...), nil
}

func (c console) parseRequestFlag(flag string, values []string) (all web.Requests, err error) {
	for i, line := range values {
		r, err := pasted.ParseRequest(line)
		if err != nil {
			return nil, fmt.Errorf("%s number %d: %w", flag, i+1, err)
		}
		all = append(all, r)
	}
	c.collectRequestSecrets(flag, all)
	return withMethods(all), nil
}

// withMethods sets the method of each request that has none, such as a plain curl command, to GET. It returns all.
func withMethods(all web.Requests) web.Requests {
	for i := range all {
		all[i].Method = cmp.Or(all[i].Method, http.MethodGet)
	}
	return all
}
