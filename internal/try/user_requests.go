package try

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/internal/base/words"
	"github.com/sequitur-kv/sequitur/internal/try/output"
	"github.com/sequitur-kv/sequitur/internal/try/pasted"
	"github.com/sequitur-kv/sequitur/internal/try/scenario"
	"github.com/sequitur-kv/sequitur/internal/try/survey"
	"github.com/sequitur-kv/sequitur/netsim/program"
	"github.com/sequitur-kv/sequitur/netsim/program/outside"
	"github.com/sequitur-kv/sequitur/netsim/program/web"
)

func (t *serviceCommand) scenarioPath() string { return cmp.Or(t.scenarioFile, "try.hurl") }

// readScenario reads the scenario file, if there is one and no flag specifies requests.
func (t *serviceCommand) readScenario() error {
	data, err := os.ReadFile(t.scenarioPath())
	switch hasRequests := len(t.workload)+len(t.login) > 0; {
	case t.drafting && err == nil:
		return fmt.Errorf("%s already exists; remove it, or choose another name with --scenario", t.scenarioPath())
	case t.drafting, t.scenarioFile == "" && errors.Is(err, fs.ErrNotExist):
		return nil
	case t.scenarioFile == "" && hasRequests:
		t.warn(t.scenarioPath() + " was ignored, because the command line specifies requests")
		return nil
	case hasRequests:
		return errors.New("--scenario cannot be combined with --request, --requests or --login")
	case err != nil:
		return fmt.Errorf("reading the scenario: %w", err)
	}
	t.scenario, err = scenario.Parse(t.scenarioPath(), data, func(name string) (string, bool) {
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
	t.warn(t.scenario.Warnings...)
	for _, e := range t.scenario.Entries {
		if t.collectRequestSecrets(t.scenarioPath(), web.Requests{e.Request}); e.Login {
			t.login = append(t.login, e.Request)
		} else {
			t.workload = append(t.workload, e.Request)
		}
	}
	t.printLine("reads", "%s: %s, %s", t.scenarioPath(), words.Counted(len(t.scenario.Entries), "request"), words.Counted(len(t.scenario.Checks), "check"))
	return nil
}

// checks returns the queries that must return no rows.
func (t *serviceCommand) checks() []string { return slices.Concat(t.scenario.Checks, t.checkFlags) }

// validateScenario runs the scenario once from top to bottom. It returns an error if a status is unexpected, a capture
// finds nothing, or a check cannot be run.
func (t *serviceCommand) validateScenario(ctx context.Context) error {
	if len(t.scenario.Entries)+len(t.checks()) == 0 {
		return nil
	}
	s, tables, err := t.startWithTables(ctx)
	if err != nil {
		return err
	}
	defer s.Close()
	if tables == nil && len(t.checks()) > 0 {
		return errors.New("checks need a real PostgreSQL or MySQL server, and the service uses none")
	}
	for _, query := range t.checks() {
		if check, ok := errors.AsType[*outside.CheckError](outside.NoRows(query)(s.World)); ok && check.Err != nil {
			return check
		} else if ok {
			return fmt.Errorf("the check %q returns rows before any request; it must select only the rows that violate a rule", query)
		}
	}
	var known web.Responses
	for i, e := range t.scenario.Entries[:min(len(t.script), len(t.scenario.Entries))] {
		r, value := &t.script[i], 10_000+i // the script starts with the entries, and adds their credentials
		response, err := s.Ask(known.Fill(r.With(value)))
		if err := cmp.Or(err, s.Wait(t.pace)); err != nil || s.crash != nil {
			t.crash = cmp.Or(t.crash, s.crash)
			return err
		}
		if e.Status != 0 && response.Status != e.Status {
			return fmt.Errorf("%s:%d: want status %d, got %s", t.scenarioPath(), e.Line, e.Status, formatResponse(response))
		}
		if !e.KeepsCookies && !e.Login && response.Get("Set-Cookie") != "" {
			t.warn(t.scenarioPath() + " is a draft of release 0.5.0, so only the login's cookies are sent; delete its first comment to keep all cookies, as Hurl does")
		}
		known.Record(r, value, response)
		t.validated = append(t.validated, survey.Trait{Request: r.String(), Status: web.Status(response)})
		var latest web.Responses // an earlier response may have a member with the name of a capture
		latest.Record(r, value, response)
		for _, c := range e.Captured {
			if latest.Unresolved(c.Placeholder) != "" {
				return fmt.Errorf("%s:%d: cannot capture %s from the response: %s", t.scenarioPath(), e.Line, c.Name, formatResponse(response))
			}
		}
	}
	return nil
}

// scriptResponses sends the script once from top to bottom, and returns the responses up to the first error.
func (t *serviceCommand) scriptResponses(ctx context.Context) (all []program.Message) {
	s, _, err := t.startWithTables(ctx)
	if err != nil {
		return nil
	}
	defer s.Close()
	var known web.Responses
	for i := range t.script {
		r, value := &t.script[i], 10_000+i
		response, err := s.Ask(known.Fill(r.With(value)))
		if cmp.Or(err, s.Wait(t.pace)) != nil {
			break
		}
		known.Record(r, value, response)
		all = append(all, response)
	}
	return all
}

// writeDraft implements "try init".
func (t *serviceCommand) writeDraft(ctx context.Context) error {
	responses := t.scriptResponses(ctx)
	if err := ctx.Err(); err != nil {
		return err
	}
	secrets := &generatedTestSecrets{set: t.secrets}
	text := scenario.Draft(t.script, t.survey.Rejected, responses, t.checkFlags, secrets.replaceSecretsWithEnvRefs)
	if err := output.CreateFile(t.scenarioPath(), text, t.secrets); err != nil {
		return err
	}
	t.printLine("wrote", "%s, with %s; the %d that the service rejected are comments", t.scenarioPath(), words.Counted(len(t.script), "request"), len(t.survey.Rejected))
	for _, w := range t.report.Warnings {
		t.printLine("warning", "%s", oneLine(w))
	}
	for _, v := range secrets.used {
		t.printLine("", "set HURL_SECRET_%s to the secret from %s", v.Variable, v.Origin)
	}
	return nil
}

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
	return append(all, withMethods(more)...), nil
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
	return withMethods(all), nil
}

// withMethods sets the method of each request that has none, such as a plain curl command, to GET. It returns all.
func withMethods(all web.Requests) web.Requests {
	for i := range all {
		all[i].Method = cmp.Or(all[i].Method, http.MethodGet)
	}
	return all
}
