//go:build ignore

// One Exec inserts two rows if the connection ends before the reply. The server is that of PGHOST etc.
package main

import (
	"bytes"
	"database/sql"
	"fmt"
	"io"
	"net"
	"sync/atomic"
	"time"

	"github.com/lib/pq"
)

// lossy ends the connection in place of the first reply to an INSERT, as a proxy does that stops then.
type lossy struct{ net.Conn }

var lost atomic.Bool

func (c lossy) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if bytes.Contains(b[:n], []byte("INSERT 0 1")) && !lost.Swap(true) {
		return 0, io.EOF
	}
	return n, err
}

func (l lossy) Dial(network, address string) (net.Conn, error) {
	return l.DialTimeout(network, address, 0)
}

func (lossy) DialTimeout(network, address string, timeout time.Duration) (net.Conn, error) {
	c, err := net.DialTimeout(network, address, timeout)
	return lossy{c}, err
}

func main() {
	connector := must(pq.NewConnector("sslmode=disable"))
	connector.Dialer(lossy{})
	db := sql.OpenDB(connector)
	must(db.Exec(`create table show_payments (amount int)`))
	defer db.Exec(`drop table show_payments`)

	_, err := db.Exec(`insert into show_payments values ($1)`, 100)
	fmt.Println("Exec:", err)

	var rows int
	must(0, db.QueryRow(`select count(*) from show_payments`).Scan(&rows))
	fmt.Println("rows:", rows)
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}
