//go:build !js && !wasip1

package outside

import "context"

// DelayCommit makes the next execution of a statement wait before its implicit commit, as on a slow disk. Other
// connections cannot see its changes until the caller has called commit and sent an empty message to the gateway.
// Postgres commits a prepared statement when it receives the client's Sync message; for other servers, commit is nil.
// Package stepper calls DelayCommit through an interface.
func (s *runSession) DelayCommit(statement string) (commit func() error) {
	d, ok := s.database.(*postgresDatabase)
	if !ok {
		return nil
	}
	d.delayed = statement
	return d.commitDelayed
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
