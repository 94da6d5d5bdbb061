//go:build !js && !wasip1

package outside

import (
	"context"

	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/program"
)

// DelayCommit makes the next execution of a statement wait before its implicit commit, as on a slow disk. Other
// connections cannot see its changes until the caller has called commit and sent an empty message to the gateway.
// It affects only prepared statements on Postgres, which commits them when it receives the client's Sync message.
func DelayCommit(w *netsim.World[program.Message], statement string) (commit func() error, err error) {
	commit = func() error { return nil }
	err = withSQLDatabase(w, func(_ context.Context, d sqlDatabase) error {
		if d, ok := d.(*postgresDatabase); ok {
			d.delayed, commit = statement, d.commitDelayed
		}
		return nil
	})
	return commit, err
}

// withholdsSync reports whether the Sync message that the client has sent next would commit the delayed statement.
func (c *postgresProxy) withholdsSync() bool {
	d, last := c.database, len(c.pending)-1
	if d.delayed == "" || last < 0 || c.pending[last].kind != 'E' || c.pending[last].sql != d.delayed {
		return false
	}
	d.delayed, d.uncommitted = "", c
	return true
}

func (d *postgresDatabase) commitDelayed() error {
	c := d.uncommitted
	if d.delayed, d.uncommitted = "", nil; c == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), operationTimeout)
	defer cancel()
	return c.forwardToServer(ctx)
}
