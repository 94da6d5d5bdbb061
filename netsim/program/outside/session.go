//go:build !js && !wasip1

package outside

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"time"

	"github.com/sequitur-kv/sequitur/netsim/program"
)

// runSession is one run's database on a real server, and the connections to it. It implements program.ServerSession.
type runSession struct {
	server    *Server
	database  perRunDatabase
	links     []*link
	random    uint64
	dialed    int
	wall      int64
	recording bool // see RecordStatements
	buffer    [32 << 10]byte
}

// perRunDatabase is the private database of one run. Each kind of server has its own implementation.
type perRunDatabase interface {
	dial(ctx context.Context, l *link) (wireProtocol, error)
	// countTables returns the number of tables.
	countTables(ctx context.Context) (int, error)
	close(ctx context.Context)
}

// wireProtocol proxies the protocol of one kind of server on one connection.
type wireProtocol interface {
	// forwardToServer removes the complete messages from link.fromClient and forwards them to the server.
	forwardToServer(ctx context.Context) error
	// forwardToClient removes the complete messages from link.fromServer and adds them to link.reply.
	forwardToClient()
	// hasPending reports whether a response from the server is outstanding.
	hasPending() bool
	// isBlocked reports whether the pending request cannot proceed until another connection acts.
	isBlocked(ctx context.Context) (bool, error)
	// pollNotifications sends a no-op request on an idle connection that has subscriptions, so that the server delivers
	// the notifications that other connections have published.
	pollNotifications()
	// disconnect closes the connection, and returns once the server has released its resources, such as locks.
	disconnect()
}

// link is one proxied connection between a simulated client and the real server. It implements program.ServerLink.
type link struct {
	wireProtocol
	session      *runSession
	number       int           // within the session, starting at 1
	conn         net.Conn      // nil before the client has logged in, and after the link has ended
	fromClient   []byte        // not yet forwarded
	fromServer   []byte        // not yet parsed
	written      chan struct{} // closed when the last writeToServer has finished
	reply        program.ServerOutput
	blocked      bool // the last result of isBlocked
	clientClosed bool // the client has called Close
}

// CountTables returns the number of tables in the database of s. It returns 0 for Redis, and for a session that is not
// from this package.
func CountTables(ctx context.Context, s program.ServerSession) (int, error) {
	own, ok := s.(*runSession)
	if !ok {
		return 0, nil
	}
	return own.database.countTables(ctx)
}

func (s *runSession) Dial() (program.ServerLink, error) {
	ctx, cancel := context.WithTimeout(context.Background(), operationTimeout)
	defer cancel()
	s.dialed++
	l := &link{session: s, number: s.dialed}
	var err error
	if l.wireProtocol, err = s.database.dial(ctx, l); err != nil {
		return nil, err
	}
	s.links = append(s.links, l)
	return l, nil
}

func (s *runSession) Pass(wall int64) { s.wall = wall }

func (s *runSession) Settle() (waits bool, err error) {
	ctx, cancel := context.WithTimeout(context.Background(), operationTimeout)
	defer cancel()
	if err := s.readAllResponses(ctx); err != nil {
		return false, err
	}
	for _, l := range s.links {
		waits = waits || l.isAwaitingResponse()
	}
	for _, l := range s.links {
		if l.conn != nil && !l.hasPending() {
			if l.pollNotifications(); l.hasPending() {
				if _, err := l.readResponses(ctx); err != nil {
					return false, err
				}
			}
		}
	}
	return waits, nil
}

// readAllResponses reads from the server until every connection has received its responses or is blocked, for example
// on a lock. A response on one connection may unblock another.
func (s *runSession) readAllResponses(ctx context.Context) error {
	for again := true; again; {
		again = false
		for _, waited := range []bool{false, true} {
			for _, l := range s.links {
				if !l.isAwaitingResponse() || l.blocked != waited {
					continue
				}
				moved, err := l.readResponses(ctx)
				if err != nil {
					return err
				}
				again = again || moved && waited
				if l.clientClosed && !l.isAwaitingResponse() {
					l.disconnectIfOpen()
				}
			}
		}
	}
	s.links = slices.DeleteFunc(s.links, func(l *link) bool { return l.clientClosed && l.conn == nil })
	return nil
}

func (s *runSession) Close() {
	if _, open := s.server.sessions.LoadAndDelete(s); !open {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), operationTimeout)
	defer cancel()
	for _, l := range s.links {
		l.closeServerConn()
	}
	s.database.close(ctx)
}

// randomSeed returns the seed for the connection's random number generator.
func (l *link) randomSeed() uint32 {
	return uint32((l.session.random + uint64(l.number)) * 0x9e3779b97f4a7c15 >> 34)
}

func (l *link) isAwaitingResponse() bool { return l.conn != nil && l.hasPending() }

func (l *link) Send(data []byte) error {
	if l.reply.Ended {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), operationTimeout)
	defer cancel()
	l.fromClient = append(l.fromClient, data...)
	return l.forwardToServer(ctx)
}

func (l *link) Take() program.ServerOutput {
	r := l.reply
	l.reply = program.ServerOutput{Ended: r.Ended}
	return r
}

// Close records that the client has disconnected. A request that is blocked on the server keeps running, as it would
// until a server notices that the client is gone.
func (l *link) Close() {
	if l.clientClosed = true; !l.isAwaitingResponse() {
		l.disconnectIfOpen()
	}
}

func (l *link) disconnectIfOpen() {
	if l.conn != nil {
		l.disconnect()
	}
}

// sendAndAwaitClose sends a final message, and waits until the server has closed the connection.
func (l *link) sendAndAwaitClose(message []byte) {
	if l.writeToServer(message); l.conn != nil {
		_ = l.conn.SetReadDeadline(time.Now().Add(operationTimeout)) // Read reports the same error
		_, _ = io.Copy(io.Discard, l.conn)                           // EOF or an error: either means closed
	}
	l.closeServerConn()
}

func (l *link) closeServerConn() {
	if l.conn != nil {
		_ = l.conn.Close()
	}
	l.conn, l.reply.Ended = nil, true
}

// writeToServer sends data to the server in the background, in the order of the calls. It must not block, because a
// server stops reading a large batch until its responses are read, or while it waits for a lock.
func (l *link) writeToServer(data []byte) {
	if l.conn == nil || len(data) == 0 {
		return
	}
	conn, previous, done := l.conn, l.written, make(chan struct{})
	l.written = done
	go func() {
		defer close(done)
		if previous != nil {
			<-previous
		}
		_ = conn.SetWriteDeadline(time.Time{})
		_, _ = conn.Write(data) // the next read reports a closed connection
	}()
}

// queueForClient queues data for the client.
func (l *link) queueForClient(data []byte) { l.reply.Data = append(l.reply.Data, data...) }

// readResponses reads from the server until the connection has no pending request, or that request is blocked by
// another connection. It reports whether it made progress.
func (l *link) readResponses(ctx context.Context) (moved bool, err error) {
	pause := 4 * time.Millisecond
	if l.blocked {
		pause = 100 * time.Microsecond
	}
	for l.isAwaitingResponse() {
		_ = l.conn.SetReadDeadline(time.Now().Add(pause)) // Read reports the same error
		n, err := l.conn.Read(l.session.buffer[:])
		if n > 0 {
			l.fromServer, l.blocked, moved = append(l.fromServer, l.session.buffer[:n]...), false, true
			l.forwardToClient()
			continue
		}
		if !errors.Is(err, os.ErrDeadlineExceeded) {
			l.closeServerConn()
			return true, nil
		}
		if ctx.Err() != nil {
			return moved, fmt.Errorf("the database server did not respond within %v", operationTimeout)
		}
		waits, err := l.isBlocked(ctx)
		if l.blocked = waits; waits || err != nil {
			return moved, err
		}
		pause = min(2*pause, 20*time.Millisecond)
	}
	return moved, nil
}
