//go:build !js && !wasip1

package outside

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgproto3"

	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/program"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func started(t *testing.T, kind Kind) *Server {
	t.Helper()
	if os.Getenv("NETSIM_SERVERS") == "" {
		t.Skip("make test-with WHAT=servers runs it")
	}
	server := must(Start(t.Context(), kind))
	t.Cleanup(server.Close)
	return server
}

// testClient is a client that sends one request at a time and never blocks.
type testClient struct {
	session program.ServerSession
	link    program.ServerLink
	kind    Kind
}

func connected(kind Kind, s program.ServerSession) *testClient {
	c := &testClient{s, must(s.Dial()), kind}
	must(s.Settle())
	switch kind {
	case Postgres:
		c.send(must((&pgproto3.StartupMessage{ProtocolVersion: pgproto3.ProtocolVersion30, Parameters: map[string]string{"user": "any", "database": "shop"}}).Encode(nil)))
	case MySQL:
		const secure = 1 << 15
		c.send(encodeMySQLPacket(1, slices.Concat(le.AppendUint32(nil, protocol41|secure|withDatabase), []byte{0, 0, 0, 1, 45}, make([]byte, 23), []byte("any\x00\x03abcshop\x00"))))
	case Redis:
		c.query("AUTH any")
	}
	return c
}

func (c *testClient) send(data []byte) (r program.ServerOutput, waits bool) {
	waits = must(true, c.link.Send(data)) && must(c.session.Settle())
	return c.link.Take(), waits
}

func (c *testClient) query(text string) (r program.ServerOutput, waits bool) {
	switch c.kind {
	case Postgres:
		return c.send(must((&pgproto3.Query{String: text}).Encode(nil)))
	case MySQL:
		return c.send(encodeMySQLPacket(0, append([]byte{comQuery}, text...)))
	default:
		return c.send(encodeRedisCommand(strings.Fields(text)))
	}
}

func (c *testClient) replyText(text string) string {
	r, _ := c.query(text)
	return string(r.Data)
}

func wantIn(t *testing.T, got, want string) {
	t.Helper()
	if !strings.Contains(got, want) {
		t.Errorf("%q is not in %q", want, got)
	}
}

const accounts = "create table accounts(id int primary key, sum int); insert into accounts values(1, 0), (2, 0);"

func TestSQL(t *testing.T) {
	for kind, moment := range map[Kind]string{Postgres: "select now(), gen_random_uuid(), random(), current_database()", MySQL: "select now(), rand(), database()"} {
		t.Run(string(kind), func(t *testing.T) {
			server := started(t, kind)
			if err := server.Load(t.Context(), accounts, "nonsense"); err == nil || err.(*ScriptError).Index != 1 { //nolint:errorlint // it is not wrapped
				t.Fatal(err)
			}
			var answers []string
			for _, seed := range []uint64{1, 1, 2} {
				s := must(server.OpenSession(seed))
				s.Pass(netsim.DefaultEpoch + int64(36*time.Hour))
				answers = append(answers, connected(kind, s).replyText(moment))
				locks(t, kind, s)
				inspection(t, kind, s.(*runSession))
				s.Close()
			}
			wantIn(t, answers[0], "2026-01-02 12:00:00")
			if answers[0] != answers[1] || answers[0] == answers[2] {
				t.Errorf("the answers do not follow the seed: %q", answers)
			}
		})
	}
}

// inspection checks recorded statements, snapshots, skipped IDs, and that a query cannot write.
func inspection(t *testing.T, kind Kind, s *runSession) {
	s.RecordStatements()
	c, d := connected(kind, s), s.database.(sqlDatabase)
	c.query("create table tickets(id serial, holder text)")
	must(0, d.skipIDs(t.Context(), 100))
	if r, _ := c.query("insert into tickets(holder) values(null)"); len(r.Statements) != 1 || !r.Statements[0].Changed {
		t.Errorf("an insert: %+v", r.Statements)
	}
	if _, err := d.query(t.Context(), "delete from tickets"); err == nil {
		t.Error("a check can delete rows")
	}
	r, _ := c.query("select * from tickets")
	wantIn(t, fmt.Sprint(r.Statements), "id=101, holder=NULL false")
	wantIn(t, fmt.Sprint(must(d.snapshot(t.Context()))["tickets"]), "[map[holder:<nil> id:101]]")
}

// locks checks lock waits and deadlocks between transactions. It also fails if an earlier run has left data behind.
func locks(t *testing.T, kind Kind, s program.ServerSession) {
	a, b := connected(kind, s), connected(kind, s)
	wantIn(t, a.replyText("select concat('sum ', sum(sum)) from accounts"), "sum 0")
	a.query("begin")
	if r, _ := a.query("update accounts set sum = 100 where id = 1"); r.Committed || len(r.Steps) != 1 {
		t.Errorf("within a transaction: %+v", r)
	}
	if r, waits := b.query("update accounts set sum = sum + 7 where id = 1"); !waits || len(r.Data) > 0 {
		t.Fatalf("it does not wait for the lock: %+v", r)
	}
	a.link.Close()
	if must(s.Settle()) || !b.link.Take().Committed {
		t.Fatal("a connection that has ended keeps its lock")
	}
	a = connected(kind, s)
	for i, c := range []*testClient{a, b} {
		c.query("begin")
		c.query(fmt.Sprint("update accounts set sum = sum + 1 where id = ", i+1))
	}
	a.query("update accounts set sum = sum + 1 where id = 2")
	r, waits := b.query("update accounts set sum = sum + 1 where id = 1")
	other := a.link.Take()
	if strings.Contains(strings.ToLower(string(other.Data)), "deadlock") { // a server that is short of CPU time detects the deadlock late
		a, r, other = b, other, r
	}
	if wantIn(t, strings.ToLower(string(r.Data)), "deadlock"); waits || len(other.Data) == 0 {
		t.Error("the other transaction does not go on after a deadlock")
	}
	if r, _ := a.query("commit"); !r.Committed {
		t.Errorf("a commit: %+v", r)
	}
	wantIn(t, a.replyText("select concat('sum ', sum(sum)) from accounts"), "sum 9")
	slow := map[Kind]string{Postgres: "select 'late', pg_sleep(0.05)", MySQL: "select 'late', sleep(0.05)"}[kind]
	if r, waits := a.query(slow); waits || !strings.Contains(string(r.Data), "late") {
		t.Errorf("a slow statement is taken for one that waits: %+v", r)
	}
	if kind == Postgres {
		a.query("listen news")
		connected(kind, s).query("notify news, 'today'")
		wantIn(t, string(a.link.Take().Data), "today")
	}
}

// TestOwnName looks up a table by the database name that the server reported, as GORM does before it creates a table.
func TestOwnName(t *testing.T) {
	server := started(t, MySQL)
	must(0, server.Load(t.Context(), accounts))
	s := must(server.OpenSession(1))
	defer s.Close()
	s.(*runSession).RecordStatements()
	c := connected(MySQL, s)
	wantIn(t, c.replyText("select database()"), visibleDatabaseName)
	prepared, _ := c.send(encodeMySQLPacket(0, append([]byte{comPrepare}, "select table_name from information_schema.tables where table_schema = ?"...)))
	const text = 0xfe // the type of the parameter
	r, _ := c.send(encodeMySQLPacket(0, slices.Concat([]byte{comExecute}, prepared.Data[5:9], []byte{0, 1, 0, 0, 0, 0, 1, text, 0, byte(len(visibleDatabaseName))}, []byte(visibleDatabaseName))))
	wantIn(t, string(r.Data), "accounts")
	wantIn(t, fmt.Sprint(r.Statements), "? [sequitur_")
	wantIn(t, fmt.Sprint(r.Statements), "] table_name=accounts")
}

func TestRedis(t *testing.T) {
	server := started(t, Redis)
	s, other := must(server.OpenSession(1)), must(server.OpenSession(1))
	defer s.Close()
	defer other.Close()
	a, b := connected(Redis, s), connected(Redis, s)
	for _, write := range []string{"SET lock 1 EX 100", "HINCRBYFLOAT wallet ada 1.5", "SETBIT seats 7 1"} {
		if r, _ := a.query(write); !r.Committed {
			t.Errorf("%s does not count as a write: %+v", write, r)
		}
	}
	wantIn(t, connected(Redis, other).replyText("EXISTS lock"), ":0")
	if _, waits := b.query("BLPOP jobs 0"); !waits {
		t.Error("an empty list has an item")
	}
	a.query("RPUSH jobs first")
	wantIn(t, string(b.link.Take().Data), "first")
	b.query("BLPOP jobs 50")
	s.Pass(netsim.DefaultEpoch + int64(60*time.Second))
	wantIn(t, a.replyText("EXISTS lock"), ":1")
	wantIn(t, string(b.link.Take().Data), "*-1")
	s.Pass(netsim.DefaultEpoch + int64(130*time.Second))
	wantIn(t, a.replyText("EXISTS lock"), ":0")
	b.query("SUBSCRIBE news")
	a.query("PUBLISH news today")
	if got := string(b.link.Take().Data); !strings.Contains(got, "today") || strings.Contains(got, internalPingPayload) {
		t.Errorf("a subscriber gets %q", got)
	}
}

func TestInSimulation(t *testing.T) {
	for sql, want := range map[string]string{
		"select NOW(), 'now()', \"now\", know() -- now()":       "select netsim.now(), 'now()', \"now\", know() -- now()",
		"a default CURRENT_TIMESTAMP(3), b uuid_generate_v4()":  "a default netsim.current_timestamp(3), b netsim.uuid_generate_v4()",
		`select E'it\'s now()', current_date`:                   `select E'it\'s now()', netsim.current_date()`,
		`select $a$ it's $$ now() $a$, /* /* */ now() */ now()`: `select $a$ it's $$ now() $a$, /* /* */ now() */ netsim.now()`,
		`do $f$ begin perform now(), $$now()$$; end $f$`:        `do $f$ begin perform netsim.now(), $$now()$$; end $f$`,
		`select "ext"."uuid_generate_v4"(), pg_catalog.now()`:   `select netsim."uuid_generate_v4"(), netsim.now()`,
		"CREATE DATABASE shop; select 1":                        "do 'begin end'; select 1",
	} {
		if got, _ := rewritePostgresSQL(sql); got != want {
			t.Errorf("%s becomes %s", sql, got)
		}
	}
}

func TestUnchangedSQL(t *testing.T) {
	for _, sql := range []string{
		`select app.now(), t.current_date, 1 as current_date, "current_date", "a now()", ünow(), a$now()`,
		`create function public.uuid_generate_v4() returns uuid as $$ select null $$`,
		`alter table t drop database`, `select $$ now()`, "select '\xff' /* now()",
	} {
		if got, timed := rewritePostgresSQL(sql); got != sql || timed {
			t.Errorf("%s becomes %s", sql, got)
		}
	}
}

func TestPostgresAsNative(t *testing.T) {
	server := started(t, Postgres)
	must(0, server.Load(t.Context(), `create schema ext; create extension "uuid-ossp" schema ext;
		create table lines(id uuid default ext.uuid_generate_v4(), line text); insert into lines(line) values($$pay now()$$)`))
	s := must(server.OpenSession(1))
	defer s.Close()
	c := connected(Postgres, s)
	wantIn(t, c.replyText("select line from lines"), "pay now()")
	wantIn(t, c.replyText("begin; select current_date, localtimestamp(0)"), "current_date")
	s.Pass(netsim.DefaultEpoch + int64(time.Hour))
	wantIn(t, c.replyText("select concat(now()::time, ' ', clock_timestamp()::time)"), "00:00:00 01:00:00")
	c.query("commit")
	wantIn(t, c.replyText("select current_timestamp"), "01:00:00")

	const rows = 20_000 // neither the requests nor the responses fit in a socket's buffer
	batch := must((&pgproto3.Parse{Query: "select repeat('x', 100)"}).Encode(nil))
	for range rows {
		batch = must((&pgproto3.Execute{}).Encode(must((&pgproto3.Bind{}).Encode(batch))))
	}
	r, _ := c.send(must((&pgproto3.Sync{}).Encode(batch)))
	if got := strings.Count(string(r.Data), "SELECT 1"); got != rows {
		t.Errorf("a batch returned %d results, want %d", got, rows)
	}
}

// TestRowSecurity checks that a policy cannot hide rows from a check or a snapshot.
func TestRowSecurity(t *testing.T) {
	server := started(t, Postgres)
	must(0, server.Load(t.Context(), accounts+"alter table accounts enable row level security"))
	s := must(server.OpenSession(1))
	defer s.Close()
	d := s.(*runSession).database.(*postgresDatabase)
	must(0, d.control.Exec(t.Context(), "set role pg_read_all_data").Close()) // policies do not apply to a superuser
	_, err := d.query(t.Context(), "select * from accounts")
	wantIn(t, fmt.Sprint(err), "row-level security")
	_, err = d.snapshot(t.Context())
	wantIn(t, fmt.Sprint(err), "row-level security")
}

func TestStatements(t *testing.T) {
	got := splitStatements("begin; a ';'; do $x$ b; $$ c; $x$; -- d;\ne; commit;")
	if want := []string{" a ';';", " do $x$ b; $$ c; $x$;", " -- d;\ne;", ""}; !slices.Equal(got, want) {
		t.Errorf("%q", got)
	}
}

// TestCopyWithoutWaiting checks clients that send their COPY data before the server has asked for it, as pgx does.
func TestCopyWithoutWaiting(t *testing.T) {
	s := must(started(t, Postgres).OpenSession(1))
	defer s.Close()
	c := connected(Postgres, s)
	c.query(accounts)
	const statement = "copy accounts from stdin"
	row := func(id int) *pgproto3.CopyData { return &pgproto3.CopyData{Data: fmt.Appendf(nil, "%d\t0\n", id)} }
	done, sync := &pgproto3.CopyDone{}, &pgproto3.Sync{}
	for _, test := range []struct {
		messages []pgproto3.FrontendMessage
		want     string
	}{
		{[]pgproto3.FrontendMessage{&pgproto3.Query{String: statement}, row(3), done}, "COPY 1"},
		{[]pgproto3.FrontendMessage{&pgproto3.Query{String: "copy missing from stdin"}, row(4), done}, "does not exist"},
		{[]pgproto3.FrontendMessage{&pgproto3.Query{String: statement}, row(3), done}, "duplicate key"},
		{[]pgproto3.FrontendMessage{&pgproto3.Parse{Query: statement}, &pgproto3.Bind{}, &pgproto3.Execute{}, sync, row(4), done, sync}, "COPY 1"},
	} {
		var data []byte
		for _, m := range test.messages {
			data = must(m.Encode(data))
		}
		r, _ := c.send(data)
		wantIn(t, string(r.Data), test.want)
		wantIn(t, string(r.Data), "Z\x00\x00\x00\x05I")
	}
	wantIn(t, c.replyText("select concat('rows ', count(*)) from accounts"), "rows 4")
}
