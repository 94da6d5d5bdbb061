// Command mysql writes in concurrent transactions, rolls some back, abandons one, and keeps a row of many types.
package main

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"time"

	_ "github.com/go-sql-driver/mysql"

	"clients/drive"
)

var (
	db    *sql.DB
	kinds string // the row before the last loss of power
)

func main() {
	var err error
	db, err = sql.Open("mysql", "any:thing@tcp(mysql1:3306)/shop?timeout=300ms&readTimeout=300ms&multiStatements=true")
	drive.Expect(err == nil, "%v", err)
	drive.Run(drive.Client{Prepare: prepare, Write: write, Read: read})
}

func prepare(ctx context.Context) (err error) {
	_, err = db.ExecContext(ctx, `
		CREATE TABLE IF NOT EXISTS kinds (id INT PRIMARY KEY, u CHAR(36) DEFAULT (UUID()), t DATETIME(6) DEFAULT CURRENT_TIMESTAMP(6),
			d DECIMAL(10,2), f DOUBLE, j JSON, b BLOB, e ENUM('x','y'), s SET('p','q'), i BIT(9), c TIME, y DATE, o BOOL, n TEXT, z TEXT);
		REPLACE INTO kinds (id, d, f, j, b, e, s, i, c, y, o, z)
			VALUES (1, 1.50, 0.1, '{"a": [1, null]}', x'00ff', 'y', 'p,q', 257, '01:02:03', '2020-02-29', true, '')`)
	if err == nil {
		kinds, err = readKinds(ctx)
	}
	return err
}

func readKinds(ctx context.Context) (string, error) {
	values, into := make([]any, 15), []any{}
	for i := range values {
		into = append(into, &values[i])
	}
	err := db.QueryRowContext(ctx, "SELECT * FROM kinds").Scan(into...)
	return fmt.Sprintf("%#v", values), err
}

func write(ctx context.Context, n int) error {
	tx, err := db.BeginTx(ctx, nil)
	if err != nil {
		return err
	}
	defer tx.Rollback()
	// A negative key moves all other rows, and with them the entries of the index.
	if _, err := tx.ExecContext(ctx, "INSERT INTO numbers (id, n) VALUES (?, ?)", -n, n); err != nil {
		return err
	}
	if _, err := tx.ExecContext(ctx, "INSERT INTO audit (n) VALUES (?)", n); err != nil {
		return err
	}
	if n%5 == 4 {
		return errors.New("rolled back")
	}
	return tx.Commit()
}

// abandon leaves a transaction open. Another client has to be able to write all the same.
func abandon() {
	tx, err := db.Begin()
	drive.Expect(err == nil, "%v", err)
	_, err = tx.Exec("INSERT INTO numbers (id, n) VALUES (-100004, 100004)")
	drive.Expect(err == nil, "%v", err)
	for start := time.Now(); ; {
		if _, err = db.Exec("DELETE FROM audit WHERE n < 0"); err == nil {
			break
		}
		drive.Expect(time.Since(start) < 5*time.Second, "an idle transaction blocks others: %v", err)
	}
	drive.Expect(tx.Commit() != nil, "two transactions ran at once")
}

func read(ctx context.Context) (found []int, err error) {
	abandon()
	ctx = context.WithoutCancel(ctx)
	rows, err := db.QueryContext(ctx, "SELECT n FROM numbers WHERE n >= 0 ORDER BY n")
	drive.Expect(err == nil, "the table is lost: %v", err)
	for rows.Next() {
		var n int
		drive.Expect(rows.Scan(&n) == nil && n%5 != 4, "%d was rolled back, and is there", n)
		found = append(found, n)
	}
	for _, n := range found[:min(len(found), 5)] {
		var id int
		err := db.QueryRowContext(ctx, "SELECT id FROM numbers WHERE n = ?", n).Scan(&id)
		drive.Expect(err == nil && id == -n, "the index finds %d for %d (%v)", id, n, err)
	}
	_, err = db.ExecContext(ctx, "INSERT INTO audit (n) VALUES (-1)")
	drive.Expect(err != nil, "the foreign key is lost")
	var audited int
	err = db.QueryRowContext(ctx, "SELECT COUNT(*) FROM audit").Scan(&audited)
	drive.Expect(audited == len(found)+1, "%d numbers, and %d audits with the one of the script (%v)", len(found), audited, err)
	now, err := readKinds(ctx)
	drive.Expect(now == kinds, "the row %s is lost: %s (%v)", kinds, now, err)
	return found, rows.Err()
}
