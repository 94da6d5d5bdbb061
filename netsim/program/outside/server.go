//go:build !js && !wasip1

package outside

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/program"
)

// Kind is a kind of server, identified by its protocol.
type Kind string

// The supported kinds. MySQL includes MariaDB.
const (
	Postgres Kind = "postgres"
	MySQL    Kind = "mysql"
	Redis    Kind = "redis"
)

// Kinds returns all supported kinds.
func Kinds() []Kind { return []Kind{Postgres, MySQL, Redis} }

// Port returns the default port for k, or 0 if k is unknown.
func (k Kind) Port() int { return map[Kind]int{Postgres: 5432, MySQL: 3306, Redis: 6379}[k] }

// Server is a real database server that simulated programs connect to. Several runs may use it concurrently.
type Server struct {
	// Version is the product name and version, such as "PostgreSQL 15.18".
	Version string
	// Shared is set if concurrent simulated runs on this server would slow each other down. The caller should then
	// execute one run at a time.
	Shared bool

	driver   serverDriver
	stop     func()
	sessions sync.Map // the keys are the sessions that are still open
}

// ErrUnsafe means that a simulated run could not be isolated from the existing data on a server. Connect, Load and
// OpenSession wrap it in an error that names the cause and the remedy.
var ErrUnsafe = errors.New("a simulated run could change existing data on this server")

// serverDriver creates a separate database for each simulated run. Each kind of server has its own implementation.
type serverDriver interface {
	// loadSchema makes each new database start with the tables that the scripts create.
	loadSchema(ctx context.Context, scripts []string) error
	openDatabase(ctx context.Context, s *runSession) (perRunDatabase, error)
	close()
}

// operationTimeout limits every operation on a server.
const operationTimeout = time.Minute

// uncancelableContext returns the context for creating or removing something on a server. It ignores the cancellation
// of ctx, which would leave a database or an account behind.
func uncancelableContext(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(context.WithoutCancel(ctx), operationTimeout)
}

// Start starts a locally installed server, with its data in a temporary directory. The server listens only on a Unix
// socket in that directory.
func Start(ctx context.Context, kind Kind) (*Server, error) {
	switch kind {
	case Postgres:
		return startPostgres(ctx)
	case MySQL:
		return startMySQL(ctx)
	case Redis:
		return startRedis(ctx)
	}
	return nil, unknownKindError(kind)
}

// Connect uses a running server. The address is HOST:PORT, or a URL with a user and a password. That user must be
// allowed to create databases and accounts. Programs and scripts run under a new account, and Connect returns
// ErrUnsafe if that account could change existing data.
func Connect(ctx context.Context, kind Kind, address string) (*Server, error) {
	ctx, cancel := context.WithTimeout(ctx, operationTimeout/4)
	defer cancel()
	if !strings.Contains(address, "://") {
		address = string(kind) + "://" + address
	}
	switch kind {
	case Postgres:
		return connectPostgres(ctx, address, false)
	case MySQL:
		return connectMySQL(ctx, address)
	case Redis:
		return connectRedis(ctx, address)
	}
	return nil, unknownKindError(kind)
}

func unknownKindError(kind Kind) error {
	return fmt.Errorf("unknown server kind %q (known: postgres, mysql, redis)", kind)
}

// Load sets the SQL scripts that initialize the database of each later run, replacing any earlier scripts. A
// ScriptError identifies the first script that failed. The other scripts are still loaded, and on Postgres so are the
// other statements of the failed script.
func (s *Server) Load(ctx context.Context, scripts ...string) error {
	return s.driver.loadSchema(ctx, scripts)
}

// ScriptError reports that a script passed to Load failed.
type ScriptError struct {
	Index int
	Err   error
}

// Error returns the server's error message.
func (e *ScriptError) Error() string { return e.Err.Error() }

// Boot boots a simulated machine that represents the server, as in lab.Nodes("db", 1, server.Boot).
func (s *Server) Boot(boot netsim.Boot[program.Message]) *program.Gateway {
	return program.NewGateway(boot, s.OpenSession)
}

// OpenSession creates the database for a run. random seeds the server's random numbers.
func (s *Server) OpenSession(random uint64) (program.ServerSession, error) {
	ctx, cancel := context.WithTimeout(context.Background(), operationTimeout)
	defer cancel()
	opened := &runSession{server: s, random: random, wall: netsim.DefaultEpoch}
	var err error
	if opened.database, err = s.driver.openDatabase(ctx, opened); err != nil {
		return nil, fmt.Errorf("cannot create a database for a simulated run on %s: %w", s.Version, err)
	}
	s.sessions.Store(opened, nil)
	return opened, nil
}

// Restrictions describes how simulated runs may have been affected by the restricted ACL user that they get on an
// existing Redis server (see Connect).
type Restrictions struct {
	Denied  []string // the names of the commands that the server rejected with NOPERM, such as "CONFIG SET"
	Scripts bool     // a program sent a Lua script, which sees the key prefix and can reach only the keys in KEYS
}

// Restrictions returns the effects that the restricted ACL user has had on the runs so far. The result is empty unless
// s is a Redis server that Connect returned.
func (s *Server) Restrictions() Restrictions {
	r, ok := s.driver.(*sharedRedisDriver)
	if !ok {
		return Restrictions{}
	}
	r.mutex.Lock()
	defer r.mutex.Unlock()
	return Restrictions{slices.Clone(r.restrictions.Denied), r.restrictions.Scripts}
}

// Close closes the remaining sessions, and removes the databases and accounts that this package created. It also stops
// the server if Start started it. No run may be in progress.
func (s *Server) Close() {
	for open := range s.sessions.Range {
		open.(*runSession).Close()
	}
	s.driver.close()
	if s.stop != nil {
		s.stop()
	}
}

// visibleDatabaseName is the name that programs see in place of the random name of their database. The two names have
// the same length, so the proxy can substitute one for the other without changing the length of a message.
const visibleDatabaseName = "sequitur_try_service"

// newRandomName returns a unique random name for a database or a user.
func newRandomName() string {
	return "sequitur_" + strings.ToLower(rand.Text())[:len(visibleDatabaseName)-len("sequitur_")]
}
