//go:build !js && !wasip1

package outside

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"
)

// postgresBackend is a connection to one PostgreSQL server process. It is reused for successive simulated connections,
// because starting such a process takes longer than most runs.
type postgresBackend struct {
	conn       net.Conn
	pid        uint32
	parameters map[string]string // the client's startup parameters
	statuses   map[string]string // the server's parameter statuses
}

// acquireBackend returns an idle connection to the server that has the given startup parameters, or opens a new one.
func (d *postgresDatabase) acquireBackend(ctx context.Context, parameters map[string]string) (*postgresBackend, error) {
	if i := slices.IndexFunc(d.idle, func(b *postgresBackend) bool { return maps.Equal(b.parameters, parameters) }); i >= 0 {
		b := d.idle[i]
		d.idle = slices.Delete(d.idle, i, i+1)
		return b, nil
	}
	conn, err := d.server.connectAsProgramRole(ctx, d.name, parameters)
	if err != nil {
		return nil, err
	}
	if err := conn.SyncConn(ctx); err != nil {
		return nil, err
	}
	taken, err := conn.Hijack()
	if err != nil {
		return nil, err
	}
	taken.ParameterStatuses["session_authorization"] = visibleDatabaseName
	return &postgresBackend{taken.Conn, taken.PID, parameters, taken.ParameterStatuses}, nil
}

// execHiddenFromClient runs statements and hides their responses from the client. It reports whether the connection is
// still usable.
func (c *postgresProxy) execHiddenFromClient(statements ...string) bool {
	ctx, cancel := context.WithTimeout(context.Background(), operationTimeout)
	defer cancel()
	l, before := c.link, c.link.reply
	var out []byte
	for _, sql := range statements {
		out, _ = (&pgproto3.Query{String: sql}).Encode(out) // only a message of gigabytes fails
		c.pending = append(c.pending, pendingMessage{kind: 'Q'})
	}
	l.writeToServer(out)
	_, err := l.readResponses(ctx)
	before.Ended = l.reply.Ended
	l.reply = before
	return err == nil && l.conn != nil && len(c.pending) == 0
}

func (c *postgresProxy) disconnect() {
	l := c.link
	if len(c.pending) > 0 || c.skipping || c.copying || !c.execHiddenFromClient("rollback", "discard all") || len(l.fromServer) > 0 {
		l.sendAndAwaitClose([]byte{'X', 0, 0, 0, 4})
		return
	}
	c.database.idle, l.conn = append(c.database.idle, c.postgresBackend), nil
	l.closeServerConn()
}

// handleStartup responds to a message that precedes the login: a TLS or GSS request, a cancel request, or the startup
// message.
func (c *postgresProxy) handleStartup(ctx context.Context, message []byte) error {
	const cancel, tls, gss = 80877102, 80877103, 80877104
	switch code := be.Uint32(message); {
	case code == tls || code == gss:
		c.link.queueForClient([]byte("N"))
		return nil
	case code == cancel && len(message) >= 8:
		c.link.closeServerConn()
		return c.cancelStatement(ctx, int(be.Uint32(message[4:])))
	}
	parameters := map[string]string{}
	for fields := strings.Split(string(message[4:]), "\x00"); len(fields) > 1 && fields[0] != ""; fields = fields[2:] {
		if fields[0] != "user" && fields[0] != "database" {
			parameters[fields[0]] = fields[1]
		}
	}
	b, err := c.database.acquireBackend(ctx, parameters)
	if pgErr := (*pgconn.PgError)(nil); errors.As(err, &pgErr) {
		c.sendToClient(&pgproto3.ErrorResponse{Severity: pgErr.Severity, Code: pgErr.Code, Message: pgErr.Message})
		c.link.closeServerConn()
		return nil
	}
	if err != nil {
		return err
	}
	c.postgresBackend, c.link.conn = b, b.conn
	if !c.execHiddenFromClient(fmt.Sprintf("select setseed(0.%d)", c.link.randomSeed())) {
		return errors.New("the PostgreSQL server closed the connection while the proxy was initializing it")
	}
	c.sendToClient(&pgproto3.AuthenticationOk{})
	for _, name := range slices.Sorted(maps.Keys(b.statuses)) {
		c.sendToClient(&pgproto3.ParameterStatus{Name: name, Value: b.statuses[name]})
	}
	c.sendToClient(&pgproto3.BackendKeyData{ProcessID: uint32(c.link.number), SecretKey: make([]byte, 4)})
	c.sendToClient(&pgproto3.ReadyForQuery{TxStatus: 'I'})
	return nil
}

func (c *postgresProxy) sendToClient(m pgproto3.BackendMessage) {
	data, _ := m.Encode(nil) // only a message of gigabytes fails
	c.link.queueForClient(data)
}

// cancelStatement handles a cancel request. It cancels the running statement, if any, of the connection in this session
// that has the given number.
func (c *postgresProxy) cancelStatement(ctx context.Context, number int) error {
	for _, l := range c.link.session.links {
		if l.number != number || !l.isAwaitingResponse() {
			continue
		}
		if _, err := c.database.queryValue(ctx, "select pg_cancel_backend(%d)", l.wireProtocol.(*postgresProxy).pid); err != nil {
			return err
		}
		l.blocked = false // allow time for its error to arrive
	}
	return nil
}
