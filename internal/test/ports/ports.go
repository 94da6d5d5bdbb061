// Package ports reserves TCP ports for servers that run in other processes, or that restart.
//
// On Linux, a reserved port stays bound to a socket that does not listen. No other reservation, in any process, can
// take it. A server can listen on it at any local address if it sets SO_REUSEADDR, as Go's listeners do. While no server
// does, connections are refused. Other systems do not allow that, so there the port is only checked to be free.
package ports

import (
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"testing"
)

// The ports are below the ephemeral range, and apart from those in which kvnode demo searches by listening. A
// reservation would not stop that search.
const firstPort, portCount = 10_000, 10_000

// Reserve reserves n consecutive ports until release is called, and returns their addresses on 127.0.0.1. The addresses
// have the same length, so they are also sorted as strings.
func Reserve(n int) (addresses []string, release func(), err error) {
	var sockets []io.Closer
	release = func() {
		for _, socket := range sockets {
			socket.Close()
		}
	}
	start := rand.IntN(portCount)
	for i := range portCount + n {
		port := firstPort + (start+i)%portCount
		socket, bindErr := bind(port)
		if bindErr != nil || port == firstPort {
			release()
			sockets = nil
			addresses = nil
		}
		if bindErr != nil {
			err = bindErr
			continue
		}
		sockets = append(sockets, socket)
		addresses = append(addresses, fmt.Sprint("127.0.0.1:", port))
		if len(addresses) == n {
			return addresses, release, nil
		}
	}
	release()
	return nil, nil, fmt.Errorf("no %d consecutive ports from %d to %d are free: %w", n, firstPort, firstPort+portCount-1, err)
}

// For is like [Reserve], and releases the ports when the test ends.
func For(t testing.TB, n int) []string {
	t.Helper()
	addresses, release, err := Reserve(n)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(release)
	return addresses
}

// Of returns the port of an address, or "" if it has none.
func Of(address string) string {
	_, port, _ := net.SplitHostPort(address)
	return port
}
