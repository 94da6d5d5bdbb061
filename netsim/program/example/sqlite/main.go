// Command sqlite commits values with mattn/go-sqlite3, which normally needs cgo. Its argument is the data source
// name.
package main

import (
	"database/sql"
	"errors"
	"os"

	_ "github.com/mattn/go-sqlite3"

	"github.com/sequitur-kv/sequitur/netsim/program/keep"
)

type store struct{ *sql.DB }

func (s store) Commit(key, value string) error {
	_, err := s.Exec("INSERT INTO pairs VALUES (?, ?) ON CONFLICT DO UPDATE SET value = excluded.value", key, value)
	return err
}

func (s store) Read(key string) (value string, err error) {
	err = s.QueryRow("SELECT value FROM pairs WHERE key = ?", key).Scan(&value)
	if errors.Is(err, sql.ErrNoRows) {
		err = nil
	}
	return value, err
}

func main() {
	keep.Run(func() (keep.Store, error) {
		db, err := sql.Open("sqlite3", os.Args[1])
		if err != nil {
			return nil, err
		}
		_, err = db.Exec("CREATE TABLE IF NOT EXISTS pairs (key TEXT PRIMARY KEY, value TEXT)")
		return store{db}, err
	})
}
