//go:build !js && !wasip1

package outside

import (
	"context"

	"github.com/sequitur-kv/sequitur/netsim/program"
)

// Tables is the former name of CountTables.
//
// Deprecated: use CountTables.
func Tables(ctx context.Context, s program.ServerSession) (int, error) {
	return CountTables(ctx, s)
}

// Open is the former name of OpenSession.
//
// Deprecated: use OpenSession.
func (s *Server) Open(random uint64) (program.ServerSession, error) {
	return s.OpenSession(random)
}
