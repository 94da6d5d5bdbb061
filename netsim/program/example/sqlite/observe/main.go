//go:build cgo || wasip1

// Command observe prints the behavior of mattn/go-sqlite3, one "name: result" per line. Its test compares the output of
// the real driver with that of the simulator's substitute.
//
// # Reading order
//
//	main.go        how observations are printed
//	names.go       the parameters in the name of a database
//	statements.go  values, columns, arguments, errors and transactions
//	callbacks.go   functions in Go, hooks, backups and the other methods of a connection
package main

import (
	"database/sql"
	"errors"
	"fmt"
	"strings"
	"syscall"
	"time"

	"github.com/mattn/go-sqlite3"
)

func main() {
	time.Local = time.FixedZone("here", 2*60*60)
	for _, observe := range []func(){names, files, values, columns, texts, arguments, failures, features, transactions, functions, hooks, methods, copies} {
		observe()
	}
	say("end", true)
}

func say(name string, results ...any) {
	shown := make([]string, len(results))
	for i, result := range results {
		shown[i] = show(result)
	}
	fmt.Println(strings.ReplaceAll(name+": "+strings.Join(shown, " "), "\n", `\n`))
}

// show formats a value with its type, and an error with its codes.
func show(value any) string {
	switch v := value.(type) {
	case nil:
		return "nil"
	case sqlite3.Error:
		text := v.Error()
		if v.SystemErrno != 0 { // these messages are capitalized on WebAssembly
			text = strings.ToLower(text)
		}
		return fmt.Sprintf("Error(%d %d at %d, missing %t, %s)", v.Code, v.ExtendedCode, v.SQLOffset(), errors.Is(v, syscall.ENOENT), text)
	case error:
		return "error(" + v.Error() + ")"
	case time.Time:
		return v.Format(time.RFC3339Nano + " MST")
	case string:
		return fmt.Sprintf("%q", v)
	case []byte:
		return fmt.Sprintf("%#v", v)
	}
	return fmt.Sprintf("%T(%v)", value, value)
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}

// database is a SQLite database whose connection pool is limited to one connection.
type database struct{ *sql.DB }

// open opens a database and executes the statements, if any.
func open(name, statements string) database {
	db := database{must(sql.Open("sqlite3", name))}
	db.SetMaxOpenConns(1)
	if statements != "" {
		must(db.Exec(statements))
	}
	return db
}

func (db database) close() { check(db.Close()) }

// raw returns the SQLite driver's connection that underlies the database/sql pool.
func (db database) raw() (c *sqlite3.SQLiteConn) {
	conn := must(db.Conn(background))
	check(conn.Raw(func(of any) error {
		c = of.(*sqlite3.SQLiteConn)
		return nil
	}))
	check(conn.Close())
	return c
}

// ask runs an SQL query and prints the rows that it returns.
func (db database) ask(query string, args ...any) {
	say(title(query, args), read(db.Query(query, args...))...)
}

// do executes an SQL statement and prints its result.
func (db database) do(query string, args ...any) {
	say(title(query, args), result(db.Exec(query, args...))...)
}

func title(query string, args []any) string {
	for _, arg := range args {
		query += ", " + show(arg)
	}
	return query
}

// read returns the values of all rows, followed by the final error.
func read(rows *sql.Rows, err error) (all []any) {
	if err != nil {
		return []any{"at once", err}
	}
	row := make([]any, len(must(rows.Columns())))
	for i := range row {
		row[i] = new(any)
	}
	for rows.Next() {
		check(rows.Scan(row...))
		for _, value := range row {
			all = append(all, *value.(*any))
		}
	}
	return append(all, rows.Err())
}

func result(r sql.Result, err error) []any {
	if err != nil {
		return []any{err}
	}
	return []any{must(r.LastInsertId()), must(r.RowsAffected())}
}
