//go:build !js && !wasip1

package outside

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgtype"
)

// postgresDriver is the driver for PostgreSQL. It creates one role that all simulated programs log in as, and a
// template database from which each run's database is copied.
type postgresDriver struct {
	mutex          sync.Mutex
	admin          *pgconn.PgConn
	login          *pgconn.Config // the administrator's credentials
	startedLocally bool           // this package started the server
	role           *pgconn.Config // the role's name is also the template's name
	usesClock      bool           // the template reads the clock
	copyStrategy   string         // the STRATEGY clause of CREATE DATABASE; may be empty
}

func startPostgres(ctx context.Context) (server *Server, err error) {
	initdb, err := findExecutable("initdb", "/usr/lib/postgresql/*/bin", "/usr/pgsql-*/bin", "/opt/homebrew/opt/postgresql*/bin",
		"/usr/local/opt/postgresql*/bin", "/Applications/Postgres.app/Contents/Versions/*/bin")
	if err == nil {
		initdb, err = filepath.EvalSymlinks(initdb) // the server binary is in the same directory
	}
	if err != nil {
		return nil, fmt.Errorf("PostgreSQL is %w", ErrNotInstalled)
	}
	h, err := newServerProcess()
	if err != nil {
		return nil, err
	}
	err = h.runSetupCommand(ctx, initdb, "--no-sync", "--username=postgres", "--auth=trust", "--encoding=UTF8", "--locale=C", h.path("data"))
	if err == nil {
		arguments := []string{"-D", h.path("data"), "-k", h.dir}
		for _, setting := range []string{"listen_addresses=", "fsync=off", "synchronous_commit=off", "full_page_writes=off", "autovacuum=off",
			"wal_level=minimal", "max_wal_senders=0", "max_connections=500", "jit=off", "max_parallel_workers=0", "log_min_messages=fatal",
			"shared_buffers=32MB", "dynamic_shared_memory_type=mmap"} {
			arguments = append(arguments, "-c", setting)
		}
		err = h.start(ctx, func() (err error) {
			server, err = connectPostgres(ctx, "postgres://postgres@:5432/postgres?sslmode=disable&host="+url.QueryEscape(h.dir), true)
			return err
		}, filepath.Join(filepath.Dir(initdb), "postgres"), arguments...)
	}
	if err != nil {
		h.close()
		return nil, err
	}
	server.stop = h.close
	return server, nil
}

// connectPostgres connects to a PostgreSQL server, and creates the role for simulated programs and the template
// database for runs. The role is a superuser only on a server that this package started.
func connectPostgres(ctx context.Context, address string, own bool) (*Server, error) {
	config, err := pgconn.ParseConfig(address)
	if err != nil {
		return nil, err
	}
	if config.Database == "" {
		config.Database = "postgres"
	}
	if u, err := url.Parse(address); err == nil && u.User == nil && os.Getenv("PGUSER") == "" {
		if conn, err := pgconn.ConnectConfig(ctx, config); err == nil {
			_ = conn.Close(ctx) // the operating system user has a role
		} else {
			config.User = "postgres"
		}
	}
	p := &postgresDriver{login: config, role: config.Copy(), startedLocally: own}
	if p.admin, err = pgconn.ConnectConfig(ctx, config); err != nil {
		return nil, err
	}
	p.role.User, p.role.Password = newRandomName(), rand.Text()
	privileges := ""
	if own {
		privileges = " superuser"
	}
	if err := p.execAsAdmin(ctx, fmt.Sprintf("create role %s login password '%s'%s", p.role.User, p.role.Password, privileges)); err != nil {
		_ = p.admin.Close(ctx)
		return nil, fmt.Errorf("the PostgreSQL user %s cannot create the role that simulated programs log in as: %w", config.User, err)
	}
	_ = p.execAsAdmin(ctx, "grant "+p.role.User+" to current_user") // a superuser has the role's privileges anyway
	_ = p.execAsAdmin(ctx, "alter role "+p.role.User+" set deadlock_timeout = "+strconv.Itoa(int(deadlockTimeout.Milliseconds())))
	if err := p.loadSchema(ctx, nil); err != nil {
		p.close()
		return nil, err
	}
	release, _, _ := strings.Cut(p.admin.ParameterStatus("server_version"), " ")
	// Since version 15, the default is to copy a template block by block. Copying its files is faster, but forces
	// checkpoints, which would slow down other users of a shared server.
	major, _, _ := strings.Cut(release, ".")
	if n, _ := strconv.Atoi(major); own && n >= 15 {
		p.copyStrategy = " strategy file_copy"
	}
	return &Server{Version: "PostgreSQL " + release, driver: p}, nil
}

// execAsAdmin runs a statement as the administrator. It reconnects if the server has closed the connection.
func (p *postgresDriver) execAsAdmin(ctx context.Context, sql string) error {
	ctx, cancel := uncancelableContext(ctx)
	defer cancel()
	p.mutex.Lock()
	defer p.mutex.Unlock()
	if p.admin.Ping(ctx) != nil {
		admin, err := pgconn.ConnectConfig(ctx, p.login)
		if err != nil {
			return err
		}
		_ = p.admin.Close(ctx)
		p.admin = admin
	}
	return p.admin.Exec(ctx, sql).Close()
}

// connectAsProgramRole logs in to the named database as the role that simulated programs use.
func (p *postgresDriver) connectAsProgramRole(ctx context.Context, name string, parameters map[string]string) (*pgconn.PgConn, error) {
	config := p.role.Copy()
	config.Database, config.RuntimeParams = name, parameters
	return pgconn.ConnectConfig(ctx, config)
}

func (p *postgresDriver) loadSchema(ctx context.Context, scripts []string) error {
	name := p.role.User
	if err := errors.Join(p.dropDatabase(ctx, name), p.execAsAdmin(ctx, "create database "+name+" template template0 owner "+name)); err != nil {
		return err
	}
	if !p.startedLocally {
		if err := p.verifyIsolation(ctx); err != nil {
			return err
		}
	}
	var first error
	for i, script := range append([]string{simulatedFunctions}, scripts...) {
		conn, err := p.connectAsProgramRole(ctx, name, nil) // a script may change the settings of its connection
		if err != nil {
			return err
		}
		script, timed := rewritePostgresSQL(replaceInCode(script, concurrentlyKeyword, ""))
		if i == 0 {
			script, timed, p.usesClock = simulatedFunctions, false, false
		}
		p.usesClock = p.usesClock || timed
		err = runScript(ctx, conn, "select setseed(0.0"+strconv.Itoa(i)+"1);"+script)
		if err != nil { // run the statements one by one: those that succeed may be enough for the program
			for _, statement := range append([]string{"rollback"}, splitStatements(script)...) {
				_ = runScript(ctx, conn, statement)
			}
		}
		_ = conn.Close(ctx) // the server waits for the disconnect before it copies the template
		if err != nil && first == nil {
			first = &ScriptError{i - 1, err}
		}
	}
	return first
}

// extensionByError pairs a part of an error message with the PostgreSQL extension whose absence causes that error.
var extensionByError = [][2]string{
	{`type "citext"`, "citext"}, {`type "hstore"`, "hstore"}, {`type "ltree"`, "ltree"}, {"_trgm_ops", "pg_trgm"},
	{"function gen_salt", "pgcrypto"}, {"function gen_random_bytes", "pgcrypto"}, {"function uuid_", `"uuid-ossp"`},
}

// runScript runs an SQL script. If the script fails because it uses an extension that it does not create, runScript
// installs the extension and tries again.
func runScript(ctx context.Context, conn *pgconn.PgConn, script string) error {
	for {
		err := conn.Exec(ctx, script).Close()
		i := slices.IndexFunc(extensionByError, func(e [2]string) bool { return err != nil && strings.Contains(err.Error(), e[0]) })
		if i < 0 || conn.Exec(ctx, "rollback; create extension "+extensionByError[i][1]).Close() != nil {
			return err
		}
	}
}

func (p *postgresDriver) dropDatabase(ctx context.Context, name string) error {
	return p.execAsAdmin(ctx, "drop database if exists "+name+" with (force)")
}

func (p *postgresDriver) openDatabase(ctx context.Context, s *runSession) (perRunDatabase, error) {
	d := &postgresDatabase{server: p, session: s, name: newRandomName(), usesClock: p.usesClock, types: pgtype.NewMap()}
	if err := p.execAsAdmin(ctx, "create database "+d.name+" template "+p.role.User+" owner "+p.role.User+p.copyStrategy); err != nil {
		return nil, err
	}
	var err error
	// Without row_security, a query fails where a policy would silently hide rows from it.
	if d.control, err = p.connectAsProgramRole(ctx, d.name, map[string]string{"row_security": "off"}); err != nil {
		return nil, errors.Join(err, p.dropDatabase(ctx, d.name))
	}
	return d, nil
}

func (p *postgresDriver) close() {
	ctx, cancel := context.WithTimeout(context.Background(), operationTimeout)
	defer cancel()
	_ = errors.Join(p.dropDatabase(ctx, p.role.User), p.execAsAdmin(ctx, "drop role "+p.role.User), p.admin.Close(ctx)) // an error during cleanup cannot be handled
}

// postgresDatabase is the database of one run.
type postgresDatabase struct {
	server    *postgresDriver
	session   *runSession
	name      string
	control   *pgconn.PgConn // sets the clock and checks for blocked statements
	types     *pgtype.Map
	idle      []*postgresBackend
	usesClock bool  // some statement reads the clock
	wall      int64 // the time to which the clock was last set

	delayed     string         // the statement of DelayCommit, until it has been sent
	uncommitted *postgresProxy // the connection that has sent it
}

// queryValue runs a query and returns its single value.
func (d *postgresDatabase) queryValue(ctx context.Context, format string, args ...any) (string, error) {
	results, err := d.control.Exec(ctx, fmt.Sprintf(format, args...)).ReadAll()
	if err != nil {
		return "", err
	}
	return string(results[0].Rows[0][0]), nil
}

func (d *postgresDatabase) setClock(ctx context.Context) (err error) {
	if d.usesClock && d.wall != d.session.wall {
		d.wall = d.session.wall
		_, err = d.queryValue(ctx, "select setval('netsim.clock', %d)", d.wall/1000)
	}
	return err
}

func (d *postgresDatabase) dial(_ context.Context, l *link) (wireProtocol, error) {
	return &postgresProxy{transactionTracer: transactionTracer{link: l}, database: d, prepared: map[string]*postgresStatement{}}, nil
}

func (d *postgresDatabase) countTables(ctx context.Context) (int, error) {
	count, err := d.queryValue(ctx, "select count(*) from pg_stat_user_tables")
	if err != nil {
		return 0, err
	}
	return strconv.Atoi(count)
}

func (d *postgresDatabase) close(ctx context.Context) {
	for _, b := range d.idle {
		_ = b.conn.Close()
	}
	_ = errors.Join(d.control.Close(ctx), d.server.dropDatabase(ctx, d.name)) // an error during cleanup cannot be handled
}
