package try

import (
	"cmp"
	"context"
	"errors"

	"github.com/sequitur-kv/sequitur/internal/try/flaky"
	"github.com/sequitur-kv/sequitur/internal/try/gotest"
	"github.com/sequitur-kv/sequitur/netsim/program/outside"
)

// runTests implements "try test". It lends package flaky the console and the database servers.
func runTests(ctx context.Context, args []string, c console) error {
	var set serverSet
	defer set.close()
	code, err := flaky.Run(ctx, args, flaky.Host{
		Stdout: c.out, Stderr: c.progress, Secrets: c.secrets,
		CollectSecrets: func(root string) { c.collectFileSecrets(root) },
		StartProgress: func(text string) (func(string, ...any), func()) {
			line := c.startProgress(text)
			return line.setText, line.end
		},
		StartServers: func(ctx context.Context, realFlags, schemas []string) (all []gotest.Server, shared bool, err error) {
			if set, err = c.parseServerFlags(schemas, realFlags, nil); err != nil {
				return nil, false, err
			}
			return startTestServers(ctx, &set)
		},
	})
	return cmp.Or[error](err, exitError(code))
}

// startTestServers starts the real servers of set and creates their tables.
func startTestServers(ctx context.Context, set *serverSet) (all []gotest.Server, shared bool, err error) {
	if err := set.startReal(ctx); err != nil {
		return nil, false, err
	}
	for _, s := range set.all {
		if len(set.schema) > 0 && s.kind != string(outside.Redis) {
			if err := set.loadSchema(ctx, s, set.schema); err != nil || set.schemaError != "" {
				return nil, false, cmp.Or(err, errors.New(set.schemaError))
			}
		}
		all, shared = append(all, gotest.Server{Name: s.name, Port: defaultPort(s.kind), Boot: s.boot}), shared || s.real.Shared
	}
	return all, shared, nil
}
