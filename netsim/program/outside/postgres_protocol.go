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

// postgresProxy proxies version 3 of the Postgres protocol.
type postgresProxy struct {
	transactionTracer
	database *postgresDatabase
	*postgresBackend
	prepared     map[string]*postgresStatement // prepared statements, by name
	result       resultSummary
	bound        pendingMessage   // the statement that is executed next
	pending      []pendingMessage // messages without a complete response, oldest first
	copying      bool             // the server is waiting for COPY data
	skipping     bool             // after an error, the server ignores messages until the next Sync
	listens      bool
	blockedSince time.Time // when the statement was first seen blocked; zero if it is not
}

// pendingMessage is a message to which the server has yet to respond.
type pendingMessage struct {
	kind      byte               // the message type, earlyCopyEnd, or internalSync for a Sync from this package
	sql       string             // for the trace
	statement *postgresStatement // the statement that the message refers to, if any
	bind      []byte             // the Bind message of that statement
}

// The kinds of pendingMessage that are not message types.
const (
	internalSync = iota
	earlyCopyEnd // the client has ended its COPY data before the server asked for it
)

// deadlockTimeout is how long a statement waits for a lock before the server checks for a deadlock. The simulation
// resumes only after that check, so the statement that fails is always the one that caused the deadlock.
const deadlockTimeout = 5 * time.Millisecond

var be = binary.BigEndian

func (c *postgresProxy) forwardToServer(ctx context.Context) error {
	l := c.link
	for l.conn == nil && !l.reply.Ended && len(l.fromClient) >= 8 {
		length := int(be.Uint32(l.fromClient))
		if length < 8 || length > 10_000 {
			l.closeServerConn()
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
	for l.conn != nil && c.database.uncommitted != c {
		kind, body, rest, complete := cutPostgresMessage(l.fromClient)
		if !complete {
			break
		}
		if kind == 'S' && c.withholdsSync() {
			kind, rest = 'H', l.fromClient // Flush gets the response without a commit
		}
		if l.fromClient = rest; kind == 'X' { // the client closes the connection next
			continue
		}
		body = c.rewriteRequest(kind, bytes.ReplaceAll(body, []byte(visibleDatabaseName), []byte(c.database.name)))
		out = append(be.AppendUint32(append(out, kind), uint32(len(body)+4)), body...)
	}
	err := c.database.setClock(ctx)
	l.writeToServer(out)
	return err
}

// cutPostgresMessage splits the first message off data. complete is false if data holds only a part of it.
func cutPostgresMessage(data []byte) (kind byte, body, rest []byte, complete bool) {
	if len(data) < 5 {
		return 0, nil, data, false
	}
	end := 1 + max(4, uint64(be.Uint32(data[1:])))
	if end > uint64(len(data)) {
		return 0, nil, data, false
	}
	return data[0], data[5:end], data[end:], true
}

var listenStatement = regexp.MustCompile(`(?i)^\s*listen\b`)

// rewriteRequest records a message as pending if it has a response, and returns the body to send to the server.
func (c *postgresProxy) rewriteRequest(kind byte, body []byte) []byte {
	first, rest, _ := bytes.Cut(body, []byte{0})
	second, more, _ := bytes.Cut(rest, []byte{0})
	rewritten := func(sql []byte) []byte {
		changed, timed := rewritePostgresSQL(string(sql))
		c.database.usesClock, c.listens = c.database.usesClock || timed, c.listens || listenStatement.Match(sql)
		return append([]byte(changed), 0)
	}
	var m pendingMessage
	switch kind {
	case 'Q':
		m, body = pendingMessage{sql: string(first), statement: &postgresStatement{sql: string(first)}}, rewritten(first)
	case 'P':
		m.statement = &postgresStatement{sql: string(second)}
		c.prepared[string(first)] = m.statement
		body = slices.Concat(first, []byte{0}, rewritten(second), more)
	case 'B':
		c.bound = pendingMessage{statement: c.prepared[string(second)], bind: body}
		m = c.bound
	case 'D':
		if m = c.bound; bytes.HasPrefix(first, []byte("S")) {
			m = pendingMessage{statement: c.prepared[string(first[1:])]}
		}
	case 'E':
		if m = c.bound; m.statement != nil {
			m.sql = m.statement.sql
		}
	case 'c', 'f':
		if !c.copying && len(c.pending) > 0 {
			c.pending = append(c.pending, pendingMessage{kind: earlyCopyEnd})
		}
		c.copying = false
	}
	if kind == 'S' {
		c.skipping = false
	}
	if strings.IndexByte("QPBDECSFH", kind) >= 0 && !c.skipping && !c.copying {
		m.kind = kind
		c.pending = append(c.pending, m)
	}
	return body
}

// hasPending reports whether a response from the server is outstanding. It ignores messages that are not yet followed
// by a Sync or Flush message, because the server buffers their responses.
func (c *postgresProxy) hasPending() bool {
	for len(c.pending) > 0 && (c.pending[0].kind == 'H' || c.pending[0].kind == earlyCopyEnd) {
		c.pending = c.pending[1:]
	}
	for _, m := range slices.Backward(c.pending) { // the Sync of a large batch is at its end
		if m.endsWithReadyForQuery() || m.kind == 'H' {
			return !c.copying
		}
	}
	return false
}

// endsWithReadyForQuery reports whether the response to the message ends with ReadyForQuery.
func (o pendingMessage) endsWithReadyForQuery() bool {
	return o.kind == 'Q' || o.kind == 'S' || o.kind == 'F' || o.kind == internalSync
}

func (c *postgresProxy) forwardToClient() {
	for l := c.link; ; {
		kind, body, rest, complete := cutPostgresMessage(l.fromServer)
		if !complete {
			return
		}
		c.blockedSince = time.Time{}
		c.hasPending() // drops the leading messages that get no response
		if c.handleResponseMessage(kind, body) {
			l.queueForClient(bytes.ReplaceAll(l.fromServer[:len(l.fromServer)-len(rest)], []byte(c.database.name), []byte(visibleDatabaseName)))
		}
		l.fromServer = rest
	}
}

// handleResponseMessage processes a message from the server, and reports whether to forward it to the client. If the
// message completes the response to pending requests, it removes them from the pending list.
func (c *postgresProxy) handleResponseMessage(kind byte, body []byte) bool {
	if kind == 'A' && len(body) >= 4 {
		clear(body[:4]) // the sender's process ID is nondeterministic
	}
	if kind == 'T' {
		clearTableOIDs(body)
	}
	if len(c.pending) == 0 {
		return true
	}
	first := c.pending[0]
	if c.link.session.recording && first.statement != nil {
		c.observeResponse(first, kind, body)
	}
	switch kind {
	case 'Z':
		if string(body) == "I" {
			c.recordNoOpenTransaction()
		}
		c.pending = c.pending[slices.IndexFunc(c.pending, pendingMessage.endsWithReadyForQuery)+1:]
		return first.kind != internalSync
	case 'E':
		var pgErr pgproto3.ErrorResponse
		_ = pgErr.Decode(body) // the client will report a malformed message
		c.recordError(pgErr.Message)
		c.recordRollback()
		next := slices.IndexFunc(c.pending, pendingMessage.endsWithReadyForQuery)
		if c.copying, c.skipping = false, next < 0; c.skipping {
			next = len(c.pending)
		}
		c.pending = c.pending[next:]
	case 'G':
		end := slices.IndexFunc(c.pending, func(m pendingMessage) bool { return m.kind == earlyCopyEnd })
		if c.copying, c.changed = end < 0, true; c.copying {
			end = len(c.pending) - 1
		}
		c.pending = slices.Delete(c.pending, 1, end+1) // the server ignores Sync until the COPY data is complete
	case 'C', '1', '2', '3', 'T', 'n', 'I', 's':
		if kind == 'C' {
			c.recordStatement(first.sql)
			c.pending[0].sql = "" // trace only the first result of a multi-statement query
		}
		if !first.endsWithReadyForQuery() {
			c.pending = c.pending[1:]
		}
	}
	return true
}

// clearTableOIDs clears the table OIDs in a RowDescription, because they differ between databases.
func clearTableOIDs(body []byte) {
	const head, fixed = 2, 18
	for rest := body[min(head, len(body)):]; ; rest = rest[fixed:] {
		if _, rest, _ = bytes.Cut(rest, []byte{0}); len(rest) < fixed {
			return
		}
		clear(rest[:4])
	}
}

// isBlocked reports whether the connection's current statement is waiting for a lock. It returns false if the statement
// is in a deadlock that the server is about to resolve.
func (c *postgresProxy) isBlocked(ctx context.Context) (bool, error) {
	answer, err := c.database.queryValue(ctx, `with recursive holders(pid) as (
		select unnest(pg_blocking_pids(%d)) union select unnest(pg_blocking_pids(pid)) from holders)
		select count(*) > 0 and count(*) filter (where pid = %[1]d) = 0 from holders`, c.pid)
	switch {
	case answer != "t":
		c.blockedSince = time.Time{}
		return false, err
	case c.blockedSince.IsZero():
		c.blockedSince = time.Now()
	}
	return time.Since(c.blockedSince) > 3*deadlockTimeout, nil
}

func (c *postgresProxy) pollNotifications() {
	if c.listens && len(c.pending) == 0 && !c.skipping {
		c.pending = append(c.pending, pendingMessage{kind: internalSync})
		c.link.writeToServer([]byte{'S', 0, 0, 0, 4})
	}
}
