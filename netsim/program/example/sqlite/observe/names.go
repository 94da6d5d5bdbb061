//go:build cgo || wasip1

package main

import (
	"database/sql"
	"fmt"
	"os"
	"strings"

	"github.com/mattn/go-sqlite3"
)

const pragmas = `auto_vacuum busy_timeout cache_size defer_foreign_keys foreign_keys ignore_check_constraints journal_mode
	locking_mode query_only recursive_triggers secure_delete synchronous writable_schema wal_autocheckpoint page_size temp_store`

// settings returns the pragmas of a database, and whether LIKE ignores case.
func settings(name string) (all []any) {
	db := open(name, "")
	defer db.close()
	if err := db.Ping(); err != nil {
		return []any{err}
	}
	for pragma := range strings.FieldsSeq(pragmas) {
		var value string
		check(db.QueryRow("PRAGMA " + pragma).Scan(&value))
		all = append(all, value)
	}
	return append(all, read(db.Query("SELECT 'a' LIKE 'A'"))...)
}

func names() {
	queries := strings.Fields(`_=1 _pragma=foreign_keys(1) _pragma=journal_mode(wal) _time_format=x _fk=1&_foreign_keys=0 _fk=&_foreign_keys=1
		_journal=wal _journal=WAL&_sync=full _journal_mode=truncate _journal_mode=persist _journal_mode=memory _sync=extra _sync=3
		_vacuum=incremental _locking=exclusive _secure_delete=fast _cache_size=-4000 _stmt_cache_size=-1 _mutex=no _mutex=FULL
		_txlock=Immediate _loc=AUTO _auth _auth&_auth_user=a _auth&_auth_user=a&_auth_pass=b vfs=none vfs=unix a=%zz a;b mode=ro`)
	for name := range strings.FieldsSeq(`_auto_vacuum _vacuum _busy_timeout _timeout _case_sensitive_like _cslike _defer_foreign_keys _defer_fk
		_foreign_keys _fk _ignore_check_constraints _journal_mode _journal _locking_mode _locking _query_only _recursive_triggers _rt
		_secure_delete _synchronous _sync _writable_schema _cache_size _stmt_cache_size _mutex _txlock`) {
		queries = append(queries, name+"=1", name+"=Off", name+"=wrong")
	}
	for i, query := range queries {
		say("?"+query, settings(fmt.Sprintf("%d.db?%s", i, query))...)
	}
	for _, name := range []string{"", ":memory:", "file::memory:?cache=shared", "file:m?mode=memory", "file:none.db?mode=ro", "file:a.db?mode=x", "none/a.db", "file:a.db?cache=x"} {
		say("name "+name, settings(name)...)
	}
	db := open("later.db", "PRAGMA journal_mode = WAL")
	db.ask("PRAGMA synchronous")
	db.close()
	say("drivers", sql.Drivers())
	say("version", strings.HasPrefix(first(sqlite3.Version()), "3."))
}

func first(text string, _ int, _ string) string { return text }

// files prints which database file each of several SQLite data source names refers to.
func files() {
	check(os.Mkdir("files", 0o700))
	for _, name := range []string{"files/a?mode=memory", "file:files/b?mode=memory", "file:files/c%20d?_fk=1", "files/e%20f", "file:files/g#h"} {
		open(name, "CREATE TABLE t (a)").close()
	}
	logged := open("files/w?_journal=WAL", "CREATE TABLE t (a)")
	defer logged.close()
	var found []string
	for _, entry := range must(os.ReadDir("files")) {
		found = append(found, entry.Name())
	}
	say("files", found)

	check(os.WriteFile("text", []byte(strings.Repeat("no database ", 100)), 0o600))
	say("name text", settings("text")...)
	reader := open("file:files/a?mode=ro", "")
	defer reader.close()
	reader.do("INSERT INTO t VALUES ('read only')")

	one, other := open("file:s?mode=memory&cache=shared", "CREATE TABLE shared (a)"), open("file:s?mode=memory&cache=shared", "")
	defer one.close()
	defer other.close()
	must(one.Exec("BEGIN; INSERT INTO shared VALUES (1)"))
	other.ask("SELECT * FROM shared")
}
