package auth

import (
	"context"
	"io"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"testing"
	"time"
)

// TestGracePeriod removes a secret between a peer's handshake and its first request. The peer
// authenticated correctly, so the connection must stay valid for the grace period, and no longer.
func TestGracePeriod(t *testing.T) {
	first, second := NewSecret(), NewSecret()
	for name, c := range map[string]struct{ here, there, then string }{
		"a secret": {first + " " + second, first + " " + second, second},
		"open":     {keywordOpen + " " + first, keywordOpen, first},
	} {
		t.Run(name, func(t *testing.T) {
			file := filepath.Join(t.TempDir(), "secret")
			write := func(text string) {
				t.Helper()
				if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
					t.Fatal(err)
				}
			}
			write(c.here)
			here, err := New(Config{SecretFile: file}, slog.New(slog.DiscardHandler))
			if err != nil {
				t.Fatal(err)
			}
			there, err := New(Config{Secret: c.there}, nil)
			if err != nil {
				t.Fatal(err)
			}
			conn := connectPeers(t, here, there)
			write(c.then)
			here.reload()
			if !conn.AcceptsPeerMessages() {
				t.Error("a peer that proved itself is turned away")
			}
			conn.lastValid = conn.lastValid.Add(-gracePeriod)
			if conn.AcceptsPeerMessages() {
				t.Error("what is not accepted any more is taken for ever")
			}
		})
	}
}

// connectPeers dials here from there, sends one byte, and returns the accepted connection.
func connectPeers(t *testing.T, here, there *Guard) *Conn {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	said := make(chan error, 1)
	go func() {
		ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
		defer cancel()
		conn, err := there.DialPeer(ctx, func(ctx context.Context) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, "tcp", listener.Addr().String())
		})
		if err == nil {
			t.Cleanup(func() { conn.Close() })
			_, err = conn.Write([]byte("P"))
		}
		said <- err
	}()
	accepted, err := listener.Accept()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { accepted.Close() })
	conn := here.WrapConn(accepted).(*Conn)
	if _, err := io.ReadFull(conn, make([]byte, 1)); err != nil {
		t.Fatal(err)
	}
	if err := <-said; err != nil {
		t.Fatal(err)
	}
	return conn
}
