//go:build !js && !wasip1

package outside

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"net"
	"net/url"
	"os"
	"regexp"
	"strings"
	"sync"

	"github.com/go-sql-driver/mysql"

	"github.com/sequitur-kv/sequitur/netsim"
)

// mysqlDriver is the driver for MySQL and MariaDB. Each run has a database, and a user of the same name with access to
// that database only.
type mysqlDriver struct {
	config         *mysql.Config
	admin          *sql.DB
	startedLocally bool // this package started the server
	mutex          sync.Mutex
	scripts        []string
}

func startMySQL(ctx context.Context) (server *Server, err error) {
	places := []string{"/opt/homebrew/opt/mariadb*/bin", "/usr/local/opt/mariadb*/bin"}
	daemon, err1 := findExecutable("mariadbd", places...)
	install, err2 := findExecutable("mariadb-install-db", places...)
	if errors.Join(err1, err2) != nil {
		return nil, fmt.Errorf("MariaDB is %w", ErrNotInstalled)
	}
	h, err := newServerProcess()
	if err != nil {
		return nil, err
	}
	settings := []string{"--no-defaults", "--datadir=" + h.path("data"), "--innodb-log-file-size=16M", "--innodb-buffer-pool-size=32M",
		"--innodb-flush-log-at-trx-commit=0", "--innodb-flush-method=nosync", "--innodb-doublewrite=0", "--innodb-file-per-table=0",
		"--innodb-stats-persistent=0", "--innodb-use-native-aio=0", "--debug-no-sync"}
	err = h.runSetupCommand(ctx, install, append(settings, "--auth-root-authentication-method=normal", "--skip-test-db", "--skip-name-resolve")...)
	if err == nil {
		config := mysql.NewConfig()
		config.User, config.Net, config.Addr = "root", "unix", h.path("socket")
		err = h.start(ctx, func() (err error) {
			server, err = newMySQLServer(ctx, config, true)
			return err
		}, daemon, append(settings, "--socket="+config.Addr, "--skip-networking", "--max-connections=500", "--thread-cache-size=0",
			"--character-set-server=utf8mb4", "--secure-file-priv="+h.dir)...)
	}
	if err != nil {
		h.close()
		return nil, err
	}
	server.stop = h.close
	return server, nil
}

// parseAddress parses a URL, and adds the default port if it has none.
func parseAddress(address string, kind Kind) (*url.URL, error) {
	u, err := url.Parse(address)
	if err != nil || u.Hostname() == "" {
		return nil, fmt.Errorf("invalid address; want HOST:PORT or %s://USER:PASSWORD@HOST:PORT", kind) // err would show the password
	}
	u.Host = net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), fmt.Sprint(kind.Port())))
	return u, nil
}

func connectMySQL(ctx context.Context, address string) (*Server, error) {
	u, err := parseAddress(address, MySQL)
	if err != nil {
		return nil, err
	}
	password, _ := u.User.Password()
	config := mysql.NewConfig()
	config.User, config.Passwd, config.Net, config.Addr = cmp.Or(u.User.Username(), "root"), cmp.Or(password, os.Getenv("MYSQL_PWD")), "tcp", u.Host
	return newMySQLServer(ctx, config, false)
}

func newMySQLServer(ctx context.Context, config *mysql.Config, own bool) (*Server, error) {
	config.MultiStatements, config.Logger = true, &mysql.NopLogger{}
	connector, err := mysql.NewConnector(config)
	if err != nil {
		return nil, err
	}
	m := &mysqlDriver{config: config, admin: sql.OpenDB(connector), startedLocally: own}
	var version string
	if err = m.admin.QueryRowContext(ctx, "select version()").Scan(&version); err == nil && !own {
		err = m.checkNoPreparedXA(ctx)
	}
	if err == nil {
		err = m.loadSchema(ctx, nil)
	}
	if err != nil {
		m.close()
		return nil, err
	}
	name := "MySQL "
	if strings.Contains(version, "MariaDB") {
		name = "MariaDB "
	}
	version, _, _ = strings.Cut(version, "-")
	return &Server{Version: name + version, driver: m}, nil
}

// loadSchema runs the scripts once to check them, and saves them. Every run executes them again, because MySQL cannot
// copy a database.
func (m *mysqlDriver) loadSchema(ctx context.Context, scripts []string) error {
	d, err := m.createRunDatabase(ctx)
	if err != nil {
		return err
	}
	defer d.close(ctx)
	m.mutex.Lock()
	defer m.mutex.Unlock()
	m.scripts = scripts
	return d.runScripts(ctx, scripts)
}

func (m *mysqlDriver) openDatabase(ctx context.Context, s *runSession) (perRunDatabase, error) {
	d, err := m.createRunDatabase(ctx)
	if err != nil {
		return nil, err
	}
	d.session = s
	m.mutex.Lock()
	scripts := m.scripts
	m.mutex.Unlock()
	if err := d.runScripts(ctx, scripts); err != nil && !errors.As(err, new(*ScriptError)) { // Load has already reported script errors
		d.close(ctx)
		return nil, err
	}
	return d, nil
}

func (m *mysqlDriver) close() { _ = m.admin.Close() } // an error during cleanup cannot be handled

// mysqlDatabase is the database of one run.
type mysqlDatabase struct {
	server   *mysqlDriver
	name     string
	alias    string // the name that the program uses for the database
	session  *runSession
	rewriter *regexp.Regexp // its first group is the text to replace
	undo     []string       // statements that remove what was created, oldest first
}

// runScripts runs the schema scripts under the restricted account of the run.
func (d *mysqlDatabase) runScripts(ctx context.Context, scripts []string) error {
	db, err := d.connect()
	if err != nil {
		return err
	}
	defer func() { _ = db.Close() }()
	var first error
	for i, script := range scripts {
		_, err := db.ExecContext(ctx, fmt.Sprintf("set timestamp = %d; %s", netsim.DefaultEpoch/1e9, d.rewriteSQL(script)))
		if err != nil && first == nil {
			first = &ScriptError{i, err}
		}
	}
	return first
}

// setDatabaseAlias records the name that the simulated program uses for its database, which differs from the name on
// the server.
func (d *mysqlDatabase) setDatabaseAlias(alias string) {
	if alias != "" && alias != d.alias {
		d.alias, d.rewriter = alias, nil
	}
}

// mysqlTokenSeparator matches the white space and comments between two SQL tokens, except for /*! comments, which MySQL
// executes.
const mysqlTokenSeparator = `(?:\s|(?:--|#)[^\n]*\n|/\*(?:[^*!][^*]*)?\*+(?:[^/*][^*]*\*+)*/)*`

// mysqlLiterals matches string literals and comments.
const mysqlLiterals = `'(?:[^'\\]|\\.)*'|"(?:[^"\\]|\\.)*"|--[^\n]*|/\*.*?\*/`

// rewriteSQL rewrites a statement to use the run's database, whichever database it names. This is only a convenience:
// the privileges of the account protect the other databases.
func (d *mysqlDatabase) rewriteSQL(sql string) string {
	if d.rewriter == nil {
		alias := regexp.QuoteMeta(cmp.Or(d.alias, visibleDatabaseName))
		d.rewriter = regexp.MustCompile(`(?is)((?:^|;)` + mysqlTokenSeparator + `(?:(?:create|drop)\s+(?:database|schema)\b|use\s)[^;]*|` +
			"(?:\\b(?:from|into|update|join|table|exists|references)\\s+)(?:`" + alias + "`|" + alias + `)\.)|` + mysqlLiterals)
	}
	var b strings.Builder
	done := 0
	for _, at := range d.rewriter.FindAllStringSubmatchIndex(sql, -1) {
		replacement := "do 0"
		switch match := sql[at[0]:at[1]]; {
		case at[2] < 0:
			continue
		case match[0] == ';':
			replacement = "; do 0"
		case strings.HasSuffix(match, "."):
			replacement = strings.ToLower(strings.Fields(match)[0]) + " "
		}
		b.WriteString(sql[done:at[0]] + replacement)
		done = at[1]
	}
	return b.String() + sql[done:]
}

func (d *mysqlDatabase) dial(ctx context.Context, l *link) (wireProtocol, error) {
	var err error
	l.conn, err = new(net.Dialer).DialContext(ctx, d.server.config.Net, d.server.config.Addr)
	return &mysqlProxy{transactionTracer: transactionTracer{link: l}, database: d, prepared: map[uint32]*mysqlStatement{}, pending: []mysqlCommand{{kind: greeting}}}, err
}

func (d *mysqlDatabase) countTables(ctx context.Context) (count int, err error) {
	err = d.server.admin.QueryRowContext(ctx, "select count(*) from information_schema.tables where table_schema = ?", d.name).Scan(&count)
	return count, err
}

// isBlocked reports whether a connection is waiting for a lock. It parses the InnoDB status, because the InnoDB
// tables in information_schema can be 0.1 s out of date.
func (d *mysqlDatabase) isBlocked(ctx context.Context, thread uint32) (bool, error) {
	var state, status sql.NullString
	err := d.server.admin.QueryRowContext(ctx, fmt.Sprint("select state from information_schema.processlist where id = ", thread)).Scan(&state)
	if errors.Is(err, sql.ErrNoRows) {
		return false, nil
	}
	if err != nil || state.String == "User lock" || strings.HasPrefix(state.String, "Waiting for table") {
		return true, err
	}
	err = d.server.admin.QueryRowContext(ctx, "show engine innodb status").Scan(new(string), new(string), &status)
	_, open, _ := strings.Cut(status.String, "LIST OF TRANSACTIONS")
	for part := range strings.SplitSeq(open, "---TRANSACTION") {
		if strings.Contains(part, "\nLOCK WAIT ") && strings.Contains(part, fmt.Sprintf(" thread id %d,", thread)) {
			return true, err
		}
	}
	return false, err
}
