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

// session implements program.Session.
type session struct {
	server   *Server
	database database
	links    []*link
	random   uint64
	dialed   int
	wall     int64
	buffer   [32 << 10]byte
}

// database is the part of a session that depends on the kind of the server.
type database interface {
	dial(ctx context.Context, l *link) (dialect, error)
	// tables counts them.
	tables(ctx context.Context) (int, error)
	close(ctx context.Context)
}

// dialect speaks a protocol on a link.
type dialect interface {
	// send takes the whole messages out of link.asked, and hands them on.
	send(ctx context.Context) error
	// receive takes the whole messages out of link.heard, and adds them to link.reply.
	receive()
	// hasPending tells whether the server has not answered everything yet.
	hasPending() bool
	// isBlocked tells whether the request goes on only after another connection has done something.
	isBlocked(ctx context.Context) (bool, error)
	// pollPushes has a link that owes nothing bring what others have sent to it, if it listens to them.
	pollPushes()
	// disconnect ends the connection, and returns when the server has released what that held.
	disconnect()
}

// link implements program.Link.
type link struct {
	dialect
	session      *session
	number       int      // in the session, from 1
	conn         net.Conn // nil while the client has not logged in, and after the end
	fromClient   []byte   // by the client, not handed on
	fromServer   []byte   // of the server, not understood yet
	reply        program.Reply
	waiting      bool // as waits has said last
	clientClosed bool // by its client
}

// Tables counts the tables that a session of this package has; it is 0 for Redis.
func Tables(ctx context.Context, s program.Session) (int, error) {
	own, ok := s.(*session)
	if !ok {
		return 0, nil
	}
	return own.database.tables(ctx)
}

func (s *session) Dial() (program.Link, error) {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	s.dialed++
	l := &link{session: s, number: s.dialed}
	var err error
	if l.dialect, err = s.database.dial(ctx, l); err != nil {
		return nil, err
	}
	s.links = append(s.links, l)
	return l, nil
}

func (s *session) Pass(wall int64) { s.wall = wall }

func (s *session) Settle() (waits bool, err error) {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	if err := s.drain(ctx); err != nil {
		return false, err
	}
	for _, l := range s.links {
		waits = waits || l.busy()
	}
	for _, l := range s.links {
		if l.conn != nil && !l.hasPending() {
			if l.pollPushes(); l.hasPending() {
				if _, err := l.await(ctx); err != nil {
					return false, err
				}
			}
		}
	}
	return waits, nil
}

// drain reads until each link has its answers or waits. Each answer may let another link go on.
func (s *session) drain(ctx context.Context) error {
	for again := true; again; {
		again = false
		for _, waited := range []bool{false, true} {
			for _, l := range s.links {
				if !l.busy() || l.waiting != waited {
					continue
				}
				moved, err := l.await(ctx)
				if err != nil {
					return err
				}
				again = again || moved && waited
				if l.clientClosed && !l.busy() {
					l.hangUp()
				}
			}
		}
	}
	s.links = slices.DeleteFunc(s.links, func(l *link) bool { return l.clientClosed && l.conn == nil })
	return nil
}

func (s *session) Close() {
	if _, open := s.server.sessions.LoadAndDelete(s); !open {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	for _, l := range s.links {
		l.end()
	}
	s.database.close(ctx)
}

// seed is a number for the random generator of a connection.
func (l *link) seed() uint32 {
	return uint32((l.session.random + uint64(l.number)) * 0x9e3779b97f4a7c15 >> 34)
}

func (l *link) busy() bool { return l.conn != nil && l.hasPending() }

func (l *link) Send(data []byte) error {
	if l.reply.Ended {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	l.fromClient = append(l.fromClient, data...)
	return l.send(ctx)
}

func (l *link) Take() program.Reply {
	r := l.reply
	l.reply = program.Reply{Ended: r.Ended}
	return r
}

// Close lets a request that waits go on, as a server does that has not noticed yet.
func (l *link) Close() {
	if l.clientClosed = true; !l.busy() {
		l.hangUp()
	}
}

func (l *link) hangUp() {
	if l.conn != nil {
		l.disconnect()
	}
}

// quit sends the last message, and waits until the server has closed the connection.
func (l *link) quit(message []byte) {
	if l.write(message); l.conn != nil {
		_, _ = io.Copy(io.Discard, l.conn) // any end will do
	}
	l.end()
}

func (l *link) end() {
	if l.conn != nil {
		_ = l.conn.Close()
	}
	l.conn, l.reply.Ended = nil, true
}

// write sends to the server. One that has closed the connection ends the link.
func (l *link) write(data []byte) {
	if l.conn == nil || len(data) == 0 {
		return
	}
	_ = l.conn.SetDeadline(time.Now().Add(timeout)) // Write says the same
	if _, err := l.conn.Write(data); err != nil {
		l.end()
	}
}

// toClient sends to the client.
func (l *link) toClient(data []byte) { l.reply.Data = append(l.reply.Data, data...) }

// await reads until the link owes nothing, or waits. It tells whether anything has come.
func (l *link) await(ctx context.Context) (moved bool, err error) {
	pause := 4 * time.Millisecond
	if l.waiting {
		pause = 100 * time.Microsecond
	}
	for l.busy() {
		_ = l.conn.SetReadDeadline(time.Now().Add(pause)) // Read says the same
		n, err := l.conn.Read(l.session.buffer[:])
		if n > 0 {
			l.fromServer, l.waiting, moved = append(l.fromServer, l.session.buffer[:n]...), false, true
			l.receive()
			continue
		}
		if !errors.Is(err, os.ErrDeadlineExceeded) {
			l.end()
			return true, nil
		}
		if ctx.Err() != nil {
			return moved, fmt.Errorf("no answer for %v", timeout)
		}
		waits, err := l.isBlocked(ctx)
		if l.waiting = waits; waits || err != nil {
			return moved, err
		}
		pause = min(2*pause, 20*time.Millisecond)
	}
	return moved, nil
}
