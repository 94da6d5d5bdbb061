//go:build !js && !wasip1

package outside

import (
	"bytes"
	"context"
	"encoding/binary"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgproto3"
)

// postgresLink speaks version 3 of the protocol of Postgres.
type postgresLink struct {
	transaction
	database *postgresDatabase
	*backend
	prepared map[string]string // statements by their names
	bound    string            // the statement that is executed next
	pending  []pendingMessage  // messages without a complete answer, the oldest first
	copying  bool              // the server waits for rows of COPY
	skipping bool              // after an error the server ignores all up to the next Sync
	listens  bool
	blocked  time.Time // since when it is known to wait; zero: it is not
}

// pendingMessage is a message that the server answers.
type pendingMessage struct {
	kind byte // as in the protocol; sounding is a Sync of this package
	sql  string
}

const internalSync = 0

// deadlockTimeout is how long a statement waits before the server looks for a deadlock. The world goes on only after
// that, so the statement that closes a cycle is the one that fails.
const deadlockTimeout = 5 * time.Millisecond

var be = binary.BigEndian

func (c *postgresLink) send(ctx context.Context) error {
	l := c.link
	for l.conn == nil && !l.reply.Ended && len(l.fromClient) >= 8 {
		length := int(be.Uint32(l.fromClient))
		if length < 8 || length > 10_000 {
			l.end()
		}
		if l.reply.Ended || length > len(l.fromClient) {
			return nil
		}
		message := l.fromClient[4:length]
		l.fromClient = l.fromClient[length:]
		if err := c.handleStartup(ctx, message); err != nil {
			return err
		}
	}
	var out []byte
	for l.conn != nil {
		kind, body, rest, whole := postgresMessage(l.fromClient)
		if !whole {
			break
		}
		if l.fromClient = rest; kind == 'X' { // the client closes the connection next
			continue
		}
		body = c.request(kind, bytes.ReplaceAll(body, []byte(visibleName), []byte(c.database.name)))
		out = append(be.AppendUint32(append(out, kind), uint32(len(body)+4)), body...)
	}
	err := c.database.setClock(ctx)
	l.write(out)
	return err
}

// postgresMessage cuts the first message off.
func postgresMessage(data []byte) (kind byte, body, rest []byte, whole bool) {
	if len(data) < 5 {
		return 0, nil, data, false
	}
	end := 1 + max(4, uint64(be.Uint32(data[1:])))
	if end > uint64(len(data)) {
		return 0, nil, data, false
	}
	return data[0], data[5:end], data[end:], true
}

var listens = regexp.MustCompile(`(?i)^\s*listen\b`)

// request notes what the server owes for a message, and returns its body as the server gets it.
func (c *postgresLink) request(kind byte, body []byte) []byte {
	first, rest, _ := bytes.Cut(body, []byte{0})
	second, more, _ := bytes.Cut(rest, []byte{0})
	rewritten := func(sql []byte) []byte {
		changed, timed := rewritePostgres(string(sql))
		c.database.usesClock, c.listens = c.database.usesClock || timed, c.listens || listens.Match(sql)
		return append([]byte(changed), 0)
	}
	sql := ""
	switch kind {
	case 'Q':
		sql, body = string(first), rewritten(first)
	case 'P':
		c.prepared[string(first)] = string(second)
		body = slices.Concat(first, []byte{0}, rewritten(second), more)
	case 'B':
		c.bound = c.prepared[string(second)]
	case 'E':
		sql = c.bound
	case 'c', 'f':
		c.copying = false
	}
	if kind == 'S' {
		c.skipping = false
	}
	if strings.IndexByte("QPBDECSFH", kind) >= 0 && !c.skipping && !c.copying {
		c.pending = append(c.pending, pendingMessage{kind, sql})
	}
	return body
}

// hasPending is false for messages that no Sync or Flush follows: the server holds their answers back.
func (c *postgresLink) hasPending() bool {
	for len(c.pending) > 0 && c.pending[0].kind == 'H' {
		c.pending = c.pending[1:]
	}
	return !c.copying && slices.ContainsFunc(c.pending, func(o pendingMessage) bool { return o.ready() || o.kind == 'H' })
}

// ready tells whether the answer to the message ends with ReadyForQuery.
func (o pendingMessage) ready() bool {
	return o.kind == 'Q' || o.kind == 'S' || o.kind == 'F' || o.kind == internalSync
}

func (c *postgresLink) receive() {
	for l := c.link; ; {
		kind, body, rest, whole := postgresMessage(l.fromServer)
		if !whole {
			return
		}
		c.blocked = time.Time{}
		c.hasPending() // drops the Flush before it
		if c.response(kind, body) {
			l.toClient(bytes.ReplaceAll(l.fromServer[:len(l.fromServer)-len(rest)], []byte(c.database.name), []byte(visibleName)))
		}
		l.fromServer = rest
	}
}

// response notes what a message of the server ends, and tells whether the client gets it.
func (c *postgresLink) response(kind byte, body []byte) bool {
	if kind == 'A' && len(body) >= 4 {
		clear(body[:4]) // the process that has sent the notification
	}
	if kind == 'T' {
		clearTableOIDs(body)
	}
	if len(c.pending) == 0 {
		return true
	}
	first := c.pending[0]
	switch kind {
	case 'Z':
		if string(body) == "I" {
			c.idle()
		}
		c.pending = c.pending[slices.IndexFunc(c.pending, pendingMessage.ready)+1:]
		return first.kind != internalSync
	case 'E':
		var pgErr pgproto3.ErrorResponse
		_ = pgErr.Decode(body) // the client will say so
		c.failed(pgErr.Message)
		c.rolledBack()
		next := slices.IndexFunc(c.pending, pendingMessage.ready)
		if c.copying, c.skipping = false, next < 0; c.skipping {
			next = len(c.pending)
		}
		c.pending = c.pending[next:]
	case 'G':
		c.copying, c.changed = true, true
		c.pending = c.pending[:1] // the server ignores a Sync until the rows are there
	case 'C', '1', '2', '3', 'T', 'n', 'I', 's':
		if kind == 'C' {
			c.ran(first.sql)
			c.pending[0].sql = "" // of several statements in one query the first is told
		}
		if !first.ready() {
			c.pending = c.pending[1:]
		}
	}
	return true
}

// clearTableOIDs clears the numbers of tables in a RowDescription: each database has other ones.
func clearTableOIDs(body []byte) {
	const head, fixed = 2, 18
	for rest := body[min(head, len(body)):]; ; rest = rest[fixed:] {
		if _, rest, _ = bytes.Cut(rest, []byte{0}); len(rest) < fixed {
			return
		}
		clear(rest[:4])
	}
}

// isBlocked asks for the locks that the statement waits for. It is no wait if the server will end it as a deadlock.
func (c *postgresLink) isBlocked(ctx context.Context) (bool, error) {
	answer, err := c.database.queryValue(ctx, `with recursive holders(pid) as (
		select unnest(pg_blocking_pids(%d)) union select unnest(pg_blocking_pids(pid)) from holders)
		select count(*) > 0 and count(*) filter (where pid = %[1]d) = 0 from holders`, c.pid)
	switch {
	case answer != "t":
		c.blocked = time.Time{}
		return false, err
	case c.blocked.IsZero():
		c.blocked = time.Now()
	}
	return time.Since(c.blocked) > 3*deadlockTimeout, nil
}

func (c *postgresLink) pollPushes() {
	if c.listens && len(c.pending) == 0 && !c.skipping {
		c.pending = append(c.pending, pendingMessage{kind: internalSync})
		c.link.write([]byte{'S', 0, 0, 0, 4})
	}
}
