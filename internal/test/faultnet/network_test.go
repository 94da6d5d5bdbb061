package faultnet

import (
	"errors"
	"io"
	"net"
	"os"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

// echoPair is a client's port, and a server that returns what it receives.
type echoPair struct {
	*Network
	t              *testing.T
	client, server *Port
}

func withEchoPair(t *testing.T, test func(echoPair)) {
	synctest.Test(t, func(t *testing.T) {
		p := echoPair{Network: InMemory(t), t: t}
		p.client = p.newPort()
		p.server = p.newPort()
		go func() {
			for {
				c, err := p.server.Accept()
				if err != nil {
					return
				}
				go func() { _, _ = io.Copy(c, c) }() // ends with the port
			}
		}()
		test(p)
	})
}

func (p echoPair) newPort() *Port {
	port, err := p.Listen(p.NewAddress())
	if err != nil {
		p.t.Fatal(err)
	}
	p.t.Cleanup(port.Disconnect)
	return port
}

func (p echoPair) dial() net.Conn {
	c, err := p.client.DialContext(p.t.Context(), "tcp", p.server.address)
	if err != nil {
		p.t.Fatal(err)
	}
	return c
}

// wantEcho sends size bytes, and checks when and how the wait for them ends. It waits for at most a minute.
func (p echoPair) wantEcho(c net.Conn, size int, after time.Duration, want error) {
	p.t.Helper()
	begin := time.Now()
	err := c.SetDeadline(begin.Add(time.Minute))
	if err == nil {
		_, err = c.Write(make([]byte, size))
	}
	if err == nil {
		_, err = io.ReadFull(c, make([]byte, size))
	}
	if took := time.Since(begin); took != after || !errors.Is(err, want) {
		p.t.Errorf("got %v after %v, want %v after %v", err, took, want, after)
	}
}

func TestHeldTrafficArrivesAfterHeal(t *testing.T) {
	withEchoPair(t, func(p echoPair) {
		c := p.dial()
		p.wantEcho(c, 1, 0, nil)
		p.Partition(p.server.address)
		time.AfterFunc(time.Second, p.Heal)
		p.wantEcho(c, 1, time.Second, nil)
		p.SetHung(p.server.address, true)
		time.AfterFunc(time.Second, p.Heal)
		p.wantEcho(c, 1, time.Second, nil)
	})
}

func TestLossKillsOnlyTheConnectionsThatMeetIt(t *testing.T) {
	withEchoPair(t, func(p echoPair) {
		used, idle := p.dial(), p.dial()
		p.SetLink(p.client.address, p.server.address, Link{Loses: Everything})
		p.wantEcho(used, 1, time.Minute, os.ErrDeadlineExceeded)
		p.Heal()
		p.wantEcho(used, 1, time.Minute, os.ErrDeadlineExceeded)
		p.wantEcho(idle, 1, 0, nil)
	})
}

func TestDelayAndRate(t *testing.T) {
	withEchoPair(t, func(p echoPair) {
		p.SetLink(p.client.address, p.server.address, Link{Delay: time.Second, Rate: 100})
		p.wantEcho(p.dial(), 300, 2*(time.Second+3*time.Second), nil)
	})
}

func TestDisconnectedPortRefuses(t *testing.T) {
	withEchoPair(t, func(p echoPair) {
		c := p.dial()
		p.wantEcho(c, 1, 0, nil)
		p.server.Disconnect()
		if _, err := c.Read(make([]byte, 1)); !errors.Is(err, io.EOF) {
			p.t.Errorf("a read returns %v, want EOF", err)
		}
		if _, err := p.DialContext(p.t.Context(), "tcp", p.server.address); !errors.Is(err, syscall.ECONNREFUSED) {
			p.t.Errorf("a dial returns %v, want a refusal", err)
		}
	})
}
