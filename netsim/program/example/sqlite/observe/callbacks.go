//go:build cgo || wasip1

package main

import (
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/mattn/go-sqlite3"
)

// product is a user-defined SQL aggregate function that multiplies its inputs.
type product struct{ of int64 }

func (p *product) Step(n int64) error {
	if p.of *= n; n == 0 {
		return errors.New("zero")
	}
	return nil
}

func (p *product) Done() int64 { return p.of }

func functions() {
	db := open(":memory:", "CREATE TABLE n (a, b); INSERT INTO n VALUES (1, 2), (1, 3), (2, 5), (3, 0)")
	defer db.close()
	c := db.raw()
	for _, f := range []struct {
		name string
		impl any
	}{
		{"regexp", regexp.MatchString}, {"sqrt", func(n uint8) float32 { return float32(n) / 2 }}, {"real", func(f float64) bool { return f > 1 }},
		{"truth", func(b bool) string { return fmt.Sprint(b) }}, {"bytes", func(b []byte) []byte { return b }}, {"same", func(v any) any { return v }},
		{"joined", func(by string, all ...any) string { return fmt.Sprintf("%s %#v", by, all) }}, {"odd", func() any { return struct{}{} }},
		{"failing", func() error { return errors.New("unheard") }}, {"panics", func() int { panic("in SQL") }},
		{"a", 1}, {"b", func() {}}, {"c", func() (int, int) { return 0, 0 }}, {"d", func([]int) int { return 0 }},
		{"e", func(error) int { return 0 }}, {"f", func() *int { return nil }},
	} {
		say("function "+f.name, c.RegisterFunc(f.name, f.impl, true))
	}
	for i, impl := range []any{func() *product { return &product{1} }, 1, func(int) *product { return nil }, func() int { return 0 }, func() *int { return nil }} {
		say(fmt.Sprint("aggregate ", i), c.RegisterAggregator("product", impl, true))
	}
	check(c.RegisterCollation("backward", func(a, b string) int { return strings.Compare(b, a) }))
	for _, expression := range []string{
		"'abc' REGEXP 'b+'", "'a' REGEXP '('", "NULL REGEXP 'a'", "sqrt(259)", "sqrt(1.5)", "real(1.5)", "real(1)", "real()", "truth(2)", "truth(0)",
		"bytes('a')", "bytes('')", "same(1), same(1.5), same('a'), same(''), same(x'00'), same(NULL)", "joined('a', 1, NULL, 'b')", "joined()", "odd()", "failing()",
		"product(b) FROM n GROUP BY a", "product(b) FROM n WHERE 0", "column1 FROM (VALUES ('a'), ('b')) ORDER BY 1 COLLATE backward",
	} {
		db.ask("SELECT " + expression)
	}
	defer func() { say("panic", recover()) }()
	must(c.Exec("SELECT panics()", nil))
}

func hooks() {
	var heard []any
	refuse := 0
	sql.Register("hooked", &sqlite3.SQLiteDriver{ConnectHook: func(c *sqlite3.SQLiteConn) error {
		c.RegisterUpdateHook(func(op int, schema, table string, row int64) { heard = append(heard, op, schema, table, row) })
		c.RegisterRollbackHook(func() { heard = append(heard, "rollback") })
		c.RegisterCommitHook(func() int { return refuse })
		c.RegisterAuthorizer(func(op int, table, column, _ string) int {
			switch {
			case op == sqlite3.SQLITE_DROP_TABLE:
				return sqlite3.SQLITE_DENY
			case op == sqlite3.SQLITE_READ && table == "h" && column == "secret":
				return sqlite3.SQLITE_IGNORE
			}
			return sqlite3.SQLITE_OK
		})
		_, err := c.Exec("CREATE TABLE h (a, secret)", nil)
		return err
	}})
	db := database{must(sql.Open("hooked", ":memory:"))}
	defer db.close()
	db.do("INSERT INTO h VALUES (1, 2), (3, 4); UPDATE h SET a = 5 WHERE a = 1; DELETE FROM h WHERE a = 3")
	db.ask("SELECT * FROM h")
	db.do("DROP TABLE h")
	refuse = 1
	db.do("INSERT INTO h VALUES (6, 7)")
	db.raw().RegisterCommitHook(nil)
	db.raw().RegisterUpdateHook(nil)
	db.do("INSERT INTO h VALUES (8, 9)")
	say("heard", heard...)

	_, err := (&sqlite3.SQLiteDriver{ConnectHook: func(*sqlite3.SQLiteConn) error { return errors.New("no") }}).Open("")
	say("hook that fails", err)
	_, err = (&sqlite3.SQLiteDriver{Extensions: []string{"none"}}).Open("")
	say("extension that is missing", err != nil)
}

func methods() {
	c := must((&sqlite3.SQLiteDriver{}).Open("methods.db")).(*sqlite3.SQLiteConn)
	say("file name", filepath.Base(c.GetFilename("")), filepath.IsAbs(c.GetFilename("main")), c.GetFilename("none"))
	for id := range sqlite3.SQLITE_LIMIT_WORKER_THREADS + 1 {
		say(fmt.Sprint("limit ", id), c.GetLimit(id))
	}
	say("set limit", c.SetLimit(sqlite3.SQLITE_LIMIT_COLUMN, 50), c.GetLimit(sqlite3.SQLITE_LIMIT_COLUMN))
	say("file control", c.SetFileControlInt("", sqlite3.SQLITE_FCNTL_PERSIST_WAL, 1), c.SetFileControlInt64("none", sqlite3.SQLITE_FCNTL_SIZE_HINT, 1))
	must(c.Exec("CREATE TABLE m (a DateTime)", nil))
	s := must(c.Prepare("SELECT a FROM m WHERE a = ?")).(*sqlite3.SQLiteStmt)
	rows := must(s.Query([]driver.Value{"a"})).(*sqlite3.SQLiteRows)
	say("statement", s.Readonly(), s.NumInput(), rows.DeclTypes(), rows.Next(make([]driver.Value, 1)), rows.Close(), s.Close())
	tx := must(c.Begin())
	say("auto commit", c.AutoCommit(), tx.Rollback(), c.AutoCommit())
	say("closed", c.Close(), c.Close(), c.Ping(background), c.IsValid(), c.GetLimit(0), c.RegisterFunc("a", strings.ToLower, true))
	say("constants", sqlite3.SQLITE_INSERT, sqlite3.SQLITE_UPDATE, sqlite3.SQLITE_DELETE, sqlite3.SQLITE_TEXT, sqlite3.SQLITE_NULL, sqlite3.SQLITE_FCNTL_CKSM_FILE)
}

func copies() {
	from, to, memory := open("from.db", "CREATE TABLE b (a); INSERT INTO b VALUES ('copied')"), open("to.db", ""), open(":memory:", "")
	defer from.close()
	defer to.close()
	defer memory.close()
	backup := must(to.raw().Backup("main", from.raw(), "main"))
	say("backup", must(backup.Step(1)), backup.Remaining(), backup.PageCount(), must(backup.Step(-1)), backup.Finish())
	to.ask("SELECT a, 'by a backup' FROM b")
	_, err := to.raw().Backup("none", from.raw(), "main")
	say("backup to nowhere", err)
	pages := must(from.raw().Serialize(""))
	say("serialized", len(pages), memory.raw().Deserialize(pages, ""))
	memory.ask("SELECT a, 'in memory' FROM b")
	from.do("VACUUM INTO 'vacuumed.db'")
}
