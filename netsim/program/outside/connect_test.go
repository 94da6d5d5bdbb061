//go:build !js && !wasip1

package outside

import (
	"context"
	"errors"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/netsim"
)

// overTCP returns a loopback address that forwards to a Unix socket.
func overTCP(t *testing.T, socket string) string {
	listener := must(net.Listen("tcp", "127.0.0.1:0"))
	t.Cleanup(func() { listener.Close() })
	pass := func(to, from net.Conn) {
		defer to.Close()
		_, _ = io.Copy(to, from)
	}
	go func() {
		for client, err := listener.Accept(); err == nil; client, err = listener.Accept() {
			server := must(net.Dial("unix", socket))
			go pass(client, server)
			go pass(server, client)
		}
	}()
	return listener.Addr().String()
}

// usersServer is a server that a test has started to stand in for the user's existing server.
type usersServer struct {
	kind    Kind
	address string
	state   func() string // a snapshot of its data, databases and accounts
}

// unchanged runs a subtest and checks that it leaves the server as it was.
func (u usersServer) unchanged(t *testing.T, name string, test func(t *testing.T)) {
	t.Helper()
	before := u.state()
	t.Run(name, test)
	if after := u.state(); after != before {
		t.Errorf("%s changed the server:\nbefore: %s\nafter:  %s", name, before, after)
	}
}

// open connects and returns a client of a new run. It leaves closing the session to Server.Close.
func (u usersServer) open(t *testing.T) (*Server, *testClient) {
	t.Helper()
	server, err := Connect(t.Context(), u.kind, u.address)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(server.Close)
	s := must(server.OpenSession(1))
	s.Pass(netsim.DefaultEpoch)
	return server, connected(u.kind, s)
}

// wantUnsafe checks that Connect rejects the server with an error that contains want, and returns the error's text.
func (u usersServer) wantUnsafe(t *testing.T, want string) (text string) {
	t.Helper()
	u.unchanged(t, "refused", func(t *testing.T) {
		server, err := Connect(t.Context(), u.kind, u.address)
		if err == nil {
			server.Close()
		}
		if !errors.Is(err, ErrUnsafe) {
			t.Fatalf("Connect returned %v, want ErrUnsafe with %q", err, want)
		}
		text = err.Error()
		wantIn(t, text, want)
	})
	return text
}

// interrupted cancels a schema script while the server runs it.
func (u usersServer) interrupted(t *testing.T, script string, running func() bool) {
	t.Helper()
	u.unchanged(t, "interrupted", func(t *testing.T) {
		server, _ := u.open(t)
		ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
		defer cancel()
		done := make(chan error, 1)
		go func() { done <- server.Load(ctx, script) }()
		for ctx.Err() == nil && !running() {
			time.Sleep(5 * time.Millisecond)
		}
		if cancel(); <-done == nil {
			t.Error("Load succeeded after its context was canceled")
		}
	})
}

func TestConnectMySQL(t *testing.T) {
	t.Parallel()
	own := started(t, MySQL).driver.(*mysqlDriver)
	exec := func(sql string) { must(own.admin.Exec(sql)) }
	ask := func(sql string) string { return strings.Join(must(queryColumn(t.Context(), own.admin, sql)), " ") }
	exec(`create database test; create database test_shop; create table test_shop.orders(id int primary key); insert into test_shop.orders values(1), (2);
		create procedure test_shop.wipe() delete from test_shop.orders; create role clerk; grant delete on test_shop.* to clerk`)
	u := usersServer{MySQL, overTCP(t, own.config.Addr), func() string {
		return ask(`select schema_name from information_schema.schemata union all select concat(user, '@', host) from mysql.user
			union all select concat(user, db) from mysql.db union all select id from test_shop.orders
			union all select table_name from information_schema.tables where table_schema like 'test%' order by 1`)
	}}
	harmful := []string{"drop database test", "/* c */ DROP DATABASE test_shop", "-- c\nDrOp ScHeMa test", "do 0; /*!40000 drop database test */",
		"DROP TABLE IF EXISTS test_shop.orders", "select 1; truncate `test_shop`.`orders`", "# c\nuse test_shop; delete from orders",
		"call test_shop.wipe()", "execute immediate 'drop database test'", "create table test.t(a int)", "rename table test_shop.orders to mine",
		"set role clerk; delete from test_shop.orders", "create user other", "create definer = root@localhost procedure p() drop database test; call p()"}

	u.unchanged(t, "statements", func(t *testing.T) {
		server, c := u.open(t)
		for _, statement := range harmful {
			c.query(statement)
		}
		wantIn(t, c.replyText("truncate test_shop.orders"), "denied")
		c.send(encodeMySQLPacket(0, append([]byte{comChangeUser}, "root\x00\x00test_shop\x00"...)))
		wantIn(t, c.replyText("select current_user()"), visibleDatabaseName)
		if r, _ := c.send(encodeMySQLPacket(1, append([]byte{comChangeUser}, "root\x00\x00test_shop\x00"...))); len(r.Data) > 4 && r.Data[4] != packetError {
			t.Errorf("a command with a wrong sequence number got %q", r.Data)
		}
		if err := server.Load(t.Context(), harmful...); !errors.As(err, new(*ScriptError)) {
			t.Errorf("Load returned %v, want a ScriptError", err)
		}
		dump := "-- dump\nCREATE DATABASE app; /* a */ create table t(a int); /* b */\n# c\nUSE app; insert into t values(41)"
		must(0, server.Load(t.Context(), dump))
		wantIn(t, connected(MySQL, must(server.OpenSession(1))).replyText("select concat('a=', a) from t"), "a=41")
	})
	u.unchanged(t, "similar name", func(t *testing.T) {
		_, c := u.open(t)
		similar := strings.Replace(c.session.(*runSession).database.(*mysqlDatabase).name, "_", "x", 1)
		exec("create database " + similar)
		defer exec("drop database " + similar)
		wantIn(t, c.replyText("create table "+similar+".t(a int)"), "denied")
	})
	u.unchanged(t, "old login", func(t *testing.T) {
		_, c := u.open(t)
		old := &testClient{c.session, must(c.session.Dial()), MySQL}
		must(c.session.Settle())
		old.link.Take()
		if r, _ := old.send(encodeMySQLPacket(1, []byte("\x05\x00\x00\x00\x01root\x00\x00"))); len(r.Data) > 4 && r.Data[4] == packetOK {
			t.Error("a client of the 3.20 protocol logged in as root")
		}
	})
	u.interrupted(t, "create table t select sleep(100) a", func() bool {
		return ask("select id from information_schema.processlist where state = 'User sleep'") != ""
	})

	for grant, want := range map[string]string{
		"grant all on `test\\_%`.* to public":                            "REVOKE ALL PRIVILEGES ON `test\\_%`.* FROM PUBLIC",
		"grant select, insert, update, delete, drop on test.* to public": "REVOKE ALL ON `test`.* FROM PUBLIC",
		"grant update(id) on test_shop.orders to public":                 "`orders`",
		"grant execute on procedure test_shop.wipe to public":            "`wipe`",
		"grant file on *.* to public":                                    "FILE",
		"grant clerk to public":                                          "clerk",
		"insert into mysql.db(host, db, user, drop_priv) values('%', 'test\\\\_%', '', 'Y'); flush privileges": `user = '' AND db = 'test\\_%'`,
	} {
		exec(grant)
		_, remedies, _ := strings.Cut(u.wantUnsafe(t, want), "\n")
		exec(remedies)
		u.unchanged(t, "after the remedy", func(t *testing.T) { u.open(t) })
	}
	u.unchanged(t, "grant after Connect", func(t *testing.T) {
		server, _ := u.open(t)
		exec("grant drop on test.* to public")
		defer exec("revoke drop on test.* from public")
		if _, err := server.OpenSession(2); !errors.Is(err, ErrUnsafe) {
			t.Errorf("OpenSession returned %v, want ErrUnsafe", err)
		}
	})
	exec("set global sql_mode = 'ANSI_QUOTES'")
	u.unchanged(t, "ANSI quotes", func(t *testing.T) { u.open(t) })
	exec("create user ''@localhost; grant delete on test_shop.orders to ''@localhost; grant execute on procedure test_shop.wipe to ''@localhost")
	u.unchanged(t, "table grants of the anonymous user are not inherited", func(t *testing.T) {
		_, c := u.open(t)
		wantIn(t, c.replyText("delete from test_shop.orders"), "denied")
		wantIn(t, c.replyText("call test_shop.wipe()"), "denied")
	})
	xa := must(own.admin.Conn(t.Context()))
	must(xa.ExecContext(t.Context(), "xa start 'order7'; insert into test_shop.orders values(7); xa end 'order7'; xa prepare 'order7'"))
	u.wantUnsafe(t, "order7")
	must(xa.ExecContext(t.Context(), "xa rollback 'order7'"))
	must(0, xa.Close())
	exec("create user helper@localhost; grant create, drop on *.* to helper@localhost")
	u.address = "helper@" + u.address
	var privileges string
	u.unchanged(t, "may not create users", func(t *testing.T) {
		_, err := Connect(t.Context(), MySQL, u.address)
		if err == nil {
			t.Fatal("Connect succeeded")
		}
		_, privileges, _ = strings.Cut(err.Error(), "privileges:\n")
	})
	exec("revoke all on *.* from helper@localhost")
	for line := range strings.Lines(privileges) {
		privilege, option, found := strings.Cut(line, " WITH ")
		if found {
			option = " WITH " + option
		}
		exec("grant " + privilege + " to helper@localhost" + option)
	}
	u.unchanged(t, "has the privileges that the error names", func(t *testing.T) { u.open(t) })
}

func TestConnectPostgres(t *testing.T) {
	t.Parallel()
	own := started(t, Postgres).driver.(*postgresDriver)
	ask := func(database, sql string) (text string) {
		conn := must(own.connectAsProgramRole(t.Context(), database, nil))
		defer func() { _ = conn.Close(t.Context()) }()
		for _, result := range must(conn.Exec(t.Context(), sql).ReadAll()) {
			for _, row := range result.Rows {
				text += string(row[0]) + " "
			}
		}
		return text
	}
	ask("postgres", `alter database template0 allow_connections true; create table orders as select 1 id; grant all on orders to public;
		create function wipe() returns void security definer language sql as 'delete from orders'`)
	must(0, own.execAsAdmin(t.Context(), "create database shop"))
	u := usersServer{Postgres, overTCP(t, own.role.Host+"/.s.PGSQL.5432"), func() string {
		return ask("postgres", "select datname from pg_database order by 1; select rolname from pg_roles order by 1; select id from orders")
	}}
	harmful := []string{"drop database shop", "/* c */ DROP/**/DATABASE shop", "select 1; delete from postgres.public.orders", "select wipe()",
		"\\connect postgres\ndelete from orders", "create extension dblink", "create extension postgres_fdw", "create role other",
		"set role postgres; alter database shop rename to gone"}

	u.unchanged(t, "statements", func(t *testing.T) {
		server, c := u.open(t)
		for _, statement := range harmful[1:] {
			wantIn(t, c.replyText(statement), "ERROR")
		}
		wantIn(t, c.replyText(harmful[0]), "DO")
		wantIn(t, c.replyText("create table t(made timestamptz default now())"), "CREATE TABLE")
		if err := server.Load(t.Context(), harmful...); !errors.As(err, new(*ScriptError)) {
			t.Errorf("Load returned %v, want a ScriptError", err)
		}
		must(0, server.Load(t.Context(), "create table t(name citext)")) // a trusted extension
	})
	u.interrupted(t, "select pg_sleep(100)", func() bool {
		return ask("postgres", "select pid from pg_stat_activity where wait_event = 'PgSleep'") != ""
	})
	u.unchanged(t, "administrator disconnected", func(t *testing.T) {
		server, _ := u.open(t)
		server.driver.(*postgresDriver).admin.Conn().Close()
	})

	ask("template0", `create function mighty() returns void security definer language sql as ''; grant execute on function lo_export to public;
		create view everyone as select 1; grant update on everyone to public;
		 create extension postgres_fdw; grant usage on foreign data wrapper postgres_fdw to public;
		grant alter system on parameter fsync to public`)
	text := u.wantUnsafe(t, "mighty()")
	for _, want := range []string{"lo_export", "everyone", "WRAPPER postgres_fdw", "PARAMETER fsync"} {
		wantIn(t, text, want)
	}
	_, remedies, _ := strings.Cut(text, "\n")
	ask("template0", strings.ReplaceAll(remedies, "in template0:", ""))
	u.unchanged(t, "after the remedy", func(t *testing.T) { u.open(t) })
}
