//go:build cgo || wasip1

// Command observe prints what mattn/go-sqlite3 does, one observation a line, as "name: result". Its test runs it
// with that driver, and in a simulated machine with the stand-in, and compares the two.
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

// show writes a value with its type, and an error with its codes.
func show(value any) string {
	switch v := value.(type) {
	case nil:
		return "nil"
	case sqlite3.Error:
		text := v.Error()
		if v.SystemErrno != 0 { // WebAssembly writes these with a capital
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

// database has one connection.
type database struct{ *sql.DB }

// open carries out the statements, if there are any.
func open(name, statements string) database {
	db := database{must(sql.Open("sqlite3", name))}
	db.SetMaxOpenConns(1)
	if statements != "" {
		must(db.Exec(statements))
	}
	return db
}

func (db database) close() { check(db.Close()) }

// raw is the connection of the driver.
func (db database) raw() (c *sqlite3.SQLiteConn) {
	conn := must(db.Conn(background))
	check(conn.Raw(func(of any) error {
		c = of.(*sqlite3.SQLiteConn)
		return nil
	}))
	check(conn.Close())
	return c
}

// ask prints the rows of a query.
func (db database) ask(query string, args ...any) {
	say(title(query, args), read(db.Query(query, args...))...)
}

// do prints the result of a statement.
func (db database) do(query string, args ...any) {
	say(title(query, args), result(db.Exec(query, args...))...)
}

func title(query string, args []any) string {
	for _, arg := range args {
		query += ", " + show(arg)
	}
	return query
}

// read has the values of all rows, and then the error that ended them.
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
