package try

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/sequitur-kv/sequitur/internal/base/words"
	"github.com/sequitur-kv/sequitur/internal/try/output"
	"github.com/sequitur-kv/sequitur/internal/try/scenario"
	"github.com/sequitur-kv/sequitur/internal/try/survey"
	"github.com/sequitur-kv/sequitur/netsim/program"
	"github.com/sequitur-kv/sequitur/netsim/program/outside"
	"github.com/sequitur-kv/sequitur/netsim/program/web"
)

// A validation is the result of running the scenario from top to bottom.
type validation struct {
	statuses       []survey.Trait
	crash          *failureReport
	firstErrorLine string // see probeSimulation
}

// validateScenario runs the scenario once from top to bottom. It returns an error if a status is unexpected, a capture
// finds nothing, or a check cannot be run.
func (t *serviceCommand) validateScenario(ctx context.Context, user *userRequests, d *deployment, w *workload) (v validation, err error) {
	if len(user.scenario.Entries)+len(user.checks) == 0 {
		return v, nil
	}
	s, tables, err := startWithTables(ctx, d)
	if err != nil {
		return v, err
	}
	defer s.Close()
	if tables == nil && len(user.checks) > 0 {
		return v, errors.New("checks need a real PostgreSQL or MySQL server, and the service uses none")
	}
	for _, query := range user.checks {
		if check, ok := errors.AsType[*outside.CheckError](outside.NoRows(query)(s.World)); ok && check.Err != nil {
			return v, check
		} else if ok {
			return v, fmt.Errorf("the check %q returns rows before any request; it must select only the rows that violate a rule", query)
		}
	}
	var known web.Responses
	for i, e := range user.scenario.Entries[:min(len(w.Script), len(user.scenario.Entries))] {
		r, value := &w.Script[i], 10_000+i // the script starts with the entries, and adds their credentials
		response, err := s.Ask(known.Fill(r.With(value)))
		v.firstErrorLine = s.firstErrorLine
		if err := cmp.Or(err, s.Wait(w.pace())); err != nil || s.crash != nil {
			v.crash = s.crash
			return v, err
		}
		if e.Status != 0 && response.Status != e.Status {
			return v, fmt.Errorf("%s:%d: want status %d, got %s", t.options.scenarioPath(), e.Line, e.Status, formatResponse(response))
		}
		if !e.KeepsCookies && !e.Login && response.Get("Set-Cookie") != "" {
			t.log.warn(t.options.scenarioPath() + " is a draft of release 0.5.0, so only the login's cookies are sent; delete its first comment to keep all cookies, as Hurl does")
		}
		known.Record(r, value, response)
		v.statuses = append(v.statuses, survey.Trait{Request: r.String(), Status: web.Status(response)})
		var latest web.Responses // an earlier response may have a member with the name of a capture
		latest.Record(r, value, response)
		for _, c := range e.Captured {
			if latest.Unresolved(c.Placeholder) != "" {
				return v, fmt.Errorf("%s:%d: cannot capture %s from the response: %s", t.options.scenarioPath(), e.Line, c.Name, formatResponse(response))
			}
		}
	}
	return v, nil
}

// scriptResponses sends the script once from top to bottom, and returns the responses up to the first error.
func scriptResponses(ctx context.Context, d *deployment, w *workload) (all []program.Message) {
	s, _, err := startWithTables(ctx, d)
	if err != nil {
		return nil
	}
	defer s.Close()
	var known web.Responses
	for i := range w.Script {
		r, value := &w.Script[i], 10_000+i
		response, err := s.Ask(known.Fill(r.With(value)))
		if cmp.Or(err, s.Wait(w.pace())) != nil {
			break
		}
		known.Record(r, value, response)
		all = append(all, response)
	}
	return all
}

// writeDraft implements "try init".
func (t *serviceCommand) writeDraft(ctx context.Context, d *deployment, w *workload) error {
	responses := scriptResponses(ctx, d, w)
	if err := ctx.Err(); err != nil {
		return err
	}
	secrets := &generatedTestSecrets{set: t.secrets}
	text := scenario.Draft(w.Script, w.Rejected, responses, t.options.checkFlags, secrets.replaceSecretsWithEnvRefs)
	if err := output.CreateFile(t.options.scenarioPath(), text, t.secrets); err != nil {
		return err
	}
	t.log.printLine("wrote", "%s, with %s; the %d that the service rejected are comments", t.options.scenarioPath(), words.Counted(len(w.Script), "request"), len(w.Rejected))
	t.log.printWarnings()
	for _, v := range secrets.used {
		t.log.printLine("", "set HURL_SECRET_%s to the secret from %s", v.Variable, v.Origin)
	}
	return nil
}
