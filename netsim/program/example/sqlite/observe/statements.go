//go:build cgo || wasip1

package main

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"math"
	"strings"
	"time"

	"github.com/mattn/go-sqlite3"
)

var background = context.Background()

var types = []string{
	"", "INTEGER", "bigint", "TEXT", "varchar(20)", "CLOB", "BLOB", "REAL", "float", "double precision", "NUMERIC", "decimal(10,2)",
	"BOOLEAN", "bool", "DATE", "datetime", "TIMESTAMP", "timestamp with time zone", "timestamptz", "datetime(3)", "time", "json", "uuid",
}

// table opens a database and creates a table with one column for each SQL type in types.
func table(name string) database {
	var columns []string
	for i, kind := range types {
		columns = append(columns, fmt.Sprintf("c%d %s", i, kind))
	}
	return open(name, "CREATE TABLE t ("+strings.Join(columns, ", ")+")")
}

// values writes sample Go values to columns of every SQL type, and prints what it reads back.
func values() {
	moment := time.Date(2024, 2, 29, 13, 4, 5, 678_000_000, time.FixedZone("west", -90*60))
	for _, name := range []string{":memory:", ":memory:?_loc=auto", ":memory:?_loc=UTC"} {
		db := table(name)
		for _, value := range []any{
			nil, true, false, 0, -1, 2, 1_700_000_000, 1_700_000_000_123, int64(math.MinInt64), uint64(math.MaxUint64), 1.5, 2.0, math.NaN(), math.Inf(1),
			"", "text", "12", "true", "a\x00b", "\xff", []byte(nil), []byte{}, []byte("blob"), moment, moment.UTC(), time.Time{},
			"2024-02-29", "2024-02-29T13:04:05Z", "2024-02-29 13:04", "2024-02-29 13:04:05+02:00", "2024-02-29 13:04:05 +0000 UTC", struct{}{},
		} {
			_, err := db.Exec("REPLACE INTO t (rowid"+columnList()+") VALUES (1"+strings.Repeat(", ?1", len(types))+")", value)
			say(name+" "+show(value), append(read(db.Query("SELECT *, typeof(c0), max(c15) FROM t")), err)...)
		}
		db.close()
	}
	say("formats", sqlite3.SQLiteTimestampFormats)
}

func columnList() (list string) {
	for i := range types {
		list += fmt.Sprintf(", c%d", i)
	}
	return list
}

func columns() {
	db := table(":memory:")
	defer db.close()
	rows := must(db.Query("SELECT *, 1 + 1, c1 AS other FROM t"))
	for _, c := range must(rows.ColumnTypes()) {
		nullable, known := c.Nullable()
		_, long := c.Length()
		_, _, sized := c.DecimalSize()
		say("column "+c.Name(), c.DatabaseTypeName(), c.ScanType().String(), nullable, known, long, sized)
	}
	check(rows.Close())
}

// texts prints how the driver handles SQL strings that contain no statement, or several statements.
func texts() {
	db := open(":memory:", "CREATE TABLE t (id INTEGER PRIMARY KEY, a)")
	defer db.close()
	for _, text := range []string{
		"", " ", ";", "-- nothing", "SELECT 1; SELECT 2", "SELECT 1;\n", "SELECT 1; -- end", "SELECT 1;;", "/* first */ SELECT 3",
		"INSERT INTO t (a) VALUES (1); INSERT INTO t (a) VALUES (2), (3)", "INSERT INTO t (a) VALUES (4); -- end", "INSERT INTO t (a) VALUES (5), (6) RETURNING id",
		"INSERT INTO t (a) VALUES (7);  SELEC 1", "UPDATE t SET a = 0 WHERE id < 0", "SELECT count(*) FROM t",
	} {
		say("exec "+text, result(db.Exec(text))...)
		say("query "+text, read(db.Query(text))...)
	}
	check(must(db.Query("INSERT INTO t (a) VALUES ('unread') RETURNING id")).Close())
	db.ask("SELECT count(*) FROM t WHERE a = 'unread'")

	s := must(db.Prepare("INSERT INTO t (a) VALUES (?); DELETE FROM t"))
	say("prepared", append(result(s.Exec(1)), result(s.Exec(2))...)...)
	say("prepared with too many", result(s.Exec(1, 2))...)
	s = must(db.Prepare("SELECT * FROM t WHERE id = 1"))
	say("prepared query", read(s.Query())...)
	must(db.Exec("ALTER TABLE t ADD COLUMN b DEFAULT 'new'"))
	say("prepared query after a change", read(s.Query())...)
	_, err := db.Prepare("SELECT * FROM none")
	say("prepared mistake", err)
}

func arguments() {
	db := open(":memory:", "CREATE TABLE u (a)")
	defer db.close()
	a, b := sql.Named("a", "A"), sql.Named("b", "B")
	for _, query := range []string{
		"SELECT ?, ?", "SELECT ?", "SELECT ?, ?, ?", "SELECT ?2, ?1", "SELECT $2, $1", "SELECT $1, $1", "SELECT :b, :a", "SELECT @b, $a",
		"SELECT :b", "SELECT :a, :c", "SELECT :a, @a", "SELECT ?, :b", "SELECT ?; SELECT ?", "SELECT :b; SELECT :a",
	} {
		db.ask(query, 1, 2)
		db.ask(query, a, b)
		db.ask(query, 1, b)
	}
	db.do("INSERT INTO u VALUES (?); INSERT INTO u VALUES (?)", 1, 2)
	db.do("INSERT INTO u VALUES (?); INSERT INTO u VALUES (?)", 3)
	db.do("INSERT INTO u VALUES (:b); INSERT INTO u VALUES (:a)", a, b)
	db.do("INSERT INTO u VALUES (?)")
	db.ask("SELECT * FROM u")
}

func failures() {
	db := open(":memory:?_fk=1", `CREATE TABLE p (id INTEGER PRIMARY KEY, name TEXT NOT NULL UNIQUE CHECK (name != 'x'));
		CREATE TABLE c (p REFERENCES p); CREATE TABLE s (n INT) STRICT; INSERT INTO p VALUES (1, 'a');
		CREATE TRIGGER keep BEFORE DELETE ON p BEGIN SELECT RAISE(ABORT, 'stays: (19)'); END`)
	defer db.close()
	for _, text := range []string{
		"INSERT INTO p VALUES (1, 'b')", "INSERT INTO p VALUES (2, 'a')", "INSERT INTO p VALUES (2, NULL)", "INSERT INTO p VALUES (2, 'x')",
		"INSERT INTO p VALUES ('one', 'b')", "INSERT INTO c VALUES (9)", "INSERT INTO s VALUES ('a')", "DELETE FROM p", "CREATE TABLE p (a)",
		"ALTER TABLE p ADD name", "SELECT none FROM p", "SELECT 'open", "COMMIT", "INSERT INTO p VALUES (2, 'a') RETURNING id",
		"SELECT json(column1) FROM (VALUES ('1'), ('{'))", "PRAGMA max_page_count = 1; INSERT INTO c SELECT NULL UNION SELECT zeroblob(100000)",
	} {
		say("exec "+text, result(db.Exec(text))...)
		say("query "+text, read(db.Query(text))...)
	}
	_, err := db.Exec("INSERT INTO p VALUES (2, 'a')")
	code, _ := errors.AsType[sqlite3.ErrNo](err)
	extended, _ := errors.AsType[sqlite3.ErrNoExtended](err)
	say("is", errors.Is(err, sqlite3.ErrConstraint), errors.Is(err, sqlite3.ErrConstraintUnique), errors.Is(err, sqlite3.ErrBusy), int(code), int(extended))
	for code := range sqlite3.ErrNo(sqlite3.ErrWarning + 1) {
		say(fmt.Sprint("code ", int(code)), code, code.Extend(1), int(code.Extend(1))&int(sqlite3.ErrNoMask))
	}
}

// features probes the features that depend on SQLite's compile-time options.
func features() {
	db := open(":memory:", "CREATE TABLE f (a)")
	defer db.close()
	for _, module := range []string{"fts3(a)", "fts4(a)", "fts5(a)", "rtree(id, a, b)", "rtree_i32(id, a, b)", "geopoly(a)", "dbstat"} {
		_, err := db.Exec(fmt.Sprintf("CREATE VIRTUAL TABLE %q USING %s", module, module))
		say("module "+module, err)
	}
	for _, expression := range []string{
		"sqrt(4)", "FLOOR(1.5)", "pi()", "log(2, 8)", "pow(2, 3)", "soundex('a')", "median(1)", "round(1.25, 1)", "sign(-2)", "0.1 + 0.2 || ''",
		`'{"a":[1]}' ->> '$.a[0]'`, "value FROM json_each('[1,2]')", "count(*) FROM json_tree('[1]')", "name FROM pragma_table_info('f')",
		"count(*) FROM sqlite_dbpage", `"no column"`, "upper('é')", "datetime(0, 'unixepoch')", "auth_enabled()", "load_extension('a')",
		"x'6162' LIKE 'A%'", "x'6162' GLOB 'a*'", "NULL LIKE 'a'", "'' LIKE ''", "12 LIKE '1_'", "'é' LIKE '_'", "'é' LIKE 'É'",
		"'a%' LIKE 'a!%' ESCAPE '!'", "'ab' LIKE 'a!%' ESCAPE '!'", "'a' LIKE 'a' ESCAPE '!!'", "'a' REGEXP 'a'",
	} {
		db.ask("SELECT " + expression)
	}
	db.do("CREATE INDEX some ON f (a) WHERE a LIKE 'a%'")
	db.do("DELETE FROM f LIMIT 1")
	db.ask("PRAGMA case_sensitive_like = 1; SELECT x'6162' LIKE 'a%'")
}

func transactions() {
	for _, lock := range []string{"deferred", "immediate", "exclusive"} {
		one, other := open(lock+".db?_txlock="+lock, "CREATE TABLE t (a)"), open(lock+".db?_timeout=10", "SELECT * FROM t")
		tx := must(one.BeginTx(background, &sql.TxOptions{ReadOnly: true, Isolation: sql.LevelLinearizable}))
		say("read beside "+lock, read(other.Query("SELECT count(*) FROM t"))...)
		say("write beside "+lock, result(other.Exec("INSERT INTO t VALUES (1)"))...)
		say("write in "+lock, append(result(tx.Exec("INSERT INTO t VALUES (2)")), tx.Commit())...)
		one.close()
		other.close()
	}
	db := open(":memory:?_fk=1", "CREATE TABLE p (id INTEGER PRIMARY KEY); CREATE TABLE c (p REFERENCES p DEFERRABLE INITIALLY DEFERRED)")
	defer db.close()
	tx := must(db.Begin())
	must(tx.Exec("INSERT INTO c VALUES (1)"))
	say("commit that fails", tx.Commit(), db.raw().AutoCommit())
	tx = must(db.Begin())
	must(tx.Exec("COMMIT"))
	say("rollback of nothing", tx.Rollback())

	var cancel context.CancelFunc
	check(db.raw().RegisterFunc("cancel", func() int {
		cancel()
		time.Sleep(time.Millisecond)
		return 1
	}, false))
	const endless = "WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT cancel() FROM n) SELECT count(*) FROM n"
	ctx, stop := context.WithCancel(background)
	cancel = stop
	say("exec that is cancelled", result(db.ExecContext(ctx, endless))...)
	ctx, cancel = context.WithCancel(background)
	say("query that is cancelled", read(db.QueryContext(ctx, endless))...)
	db.ask("SELECT count(*), 'after cancelling' FROM c")
}
