package try

import (
	"cmp"
	"context"
	"errors"

	"github.com/sequitur-kv/sequitur/internal/try/flaky"
	"github.com/sequitur-kv/sequitur/netsim/program/gotest"
	"github.com/sequitur-kv/sequitur/netsim/program/outside"
)

// runTests implements "try test". It lends package flaky the console and the database servers.
func runTests(ctx context.Context, args []string, c console) error {
	t := serviceCommand{console: c}
	defer t.closeServers(func(*server) bool { return true })
	code, err := flaky.Run(ctx, args, flaky.Host{
		Stdout: c.out, Stderr: c.progress, Secrets: c.secrets,
		CollectSecrets: func(root string) { c.collectFileSecrets(root) },
		StartProgress: func(text string) (func(string, ...any), func()) {
			line := t.startProgress(text)
			return line.setText, line.end
		},
		StartServers: t.startTestServers,
	})
	return cmp.Or[error](err, exitError(code))
}

// startTestServers implements flaky.Host.StartServers.
func (t *serviceCommand) startTestServers(ctx context.Context, realFlags, schemas []string) (all []gotest.Server, shared bool, err error) {
	t.realFlags, t.schemas = realFlags, schemas
	if err := t.parseServerFlags(); err != nil {
		return nil, false, err
	}
	if err := t.startRealServers(ctx); err != nil {
		return nil, false, err
	}
	for _, s := range t.servers {
		if len(t.schema) > 0 && s.kind != string(outside.Redis) {
			if err := t.loadSchema(ctx, s, t.schema); err != nil || t.schemaError != "" {
				return nil, false, cmp.Or(err, errors.New(t.schemaError))
			}
		}
		all, shared = append(all, gotest.Server{Name: s.name, Port: defaultPort(s.kind), Boot: s.boot}), shared || s.real.Shared
	}
	return all, shared, nil
}
