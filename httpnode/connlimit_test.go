package httpnode

import (
	"context"
	"errors"
	"math"
	"net"
	"os"
	"runtime"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/core"
)

// deadlines records its write deadlines, in seconds since 2000.
type deadlines struct {
	net.Conn
	given []float64
}

func (d *deadlines) SetWriteDeadline(t time.Time) error {
	d.given = append(d.given, t.Sub(millennium).Seconds())
	return nil
}

var millennium = time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC)

// TestWriteDeadline moves the deadline by small and large amounts in both directions.
func TestWriteDeadline(t *testing.T) {
	d := new(deadlines)
	c := &limitedConn{Conn: d}
	for _, seconds := range []float64{120, 120.5, 120.999, 121, 121.25, 121, 120, 300} {
		if err := c.SetWriteDeadline(millennium.Add(time.Duration(seconds * float64(time.Second)))); err != nil {
			t.Error(err)
		}
	}
	if want := []float64{120, 121, 120, 300}; !slices.Equal(d.given, want) {
		t.Errorf("set to %v, want %v", d.given, want)
	}
	if err := c.SetWriteDeadline(time.Time{}); err != nil || len(d.given) != 5 {
		t.Errorf("none is not set: %v", err)
	}
}

// TestBallast checks that the ballast exists only while a node is running.
func TestBallast(t *testing.T) {
	live := func() uint64 {
		runtime.GC()
		runtime.GC() // pooled objects survive one collection
		var stats runtime.MemStats
		runtime.ReadMemStats(&stats)
		return stats.HeapAlloc
	}
	before := live()
	n, err := New(Config{Machine: core.Config{Address: testAddress}, ListenAddress: "127.0.0.1:0"})
	if err != nil {
		t.Fatal(err)
	}
	ctx, stop := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- n.Run(ctx) }()
	<-n.Ready()
	if during := live(); during < before+heapBallastBytes || during > before+2*heapBallastBytes {
		t.Errorf("the heap holds %d bytes before and %d while the node runs", before, during)
	}
	stop()
	if err := <-ended; err != nil {
		t.Error(err)
	}
	if after := live(); after > before+heapBallastBytes/2 {
		t.Errorf("the heap holds %d bytes before and %d after the node ran", before, after)
	}
}

func TestConnectionLimitFitsFiles(t *testing.T) {
	for _, test := range []struct {
		wanted      int
		descriptors uint64
		want        int64
	}{
		{16_384, 0, 16_384}, {16_384, 1 << 20, 16_384}, {16_384, 16_384 + reservedDescriptors, 16_384}, {16_384, 10_000, 10_000 - reservedDescriptors},
		{16_384, 1024, 512}, {16_384, 3, 2}, {3, 1024, 3}, {16_384, math.MaxUint64, 16_384},
	} {
		if got := connectionLimit(test.wanted, test.descriptors); got != test.want {
			t.Errorf("%d connections with %d files: %d, want %d", test.wanted, test.descriptors, got, test.want)
		}
	}
}

// exhaustedListener fails with EMFILE a number of times, and then reports that it is closed.
type exhaustedListener struct {
	net.Listener
	left int
}

func (e *exhaustedListener) Accept() (net.Conn, error) {
	if e.left--; e.left < 0 {
		return nil, net.ErrClosed
	}
	return nil, &net.OpError{Op: "accept", Net: "tcp", Err: os.NewSyscallError("accept4", syscall.EMFILE)}
}

// TestNotAccepted checks that repeated Accept errors are logged once, and are all returned to the server.
func TestNotAccepted(t *testing.T) {
	var log logLines
	g := &limitListener{Listener: &exhaustedListener{left: 10}, limit: 1, logger: log.logger()}
	for range 10 {
		if _, err := g.Accept(); !errors.Is(err, syscall.EMFILE) {
			t.Error(err)
		}
	}
	if _, err := g.Accept(); !errors.Is(err, net.ErrClosed) {
		t.Error(err)
	}
	if log.count("\n") != 1 || log.count("level=WARN") != 1 || log.count("too many open files") != 1 {
		t.Errorf("log: %s", &log.text)
	}
}
