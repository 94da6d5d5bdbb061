//go:build ignore

// A Write that has timed out is sent later, with whatever its buffer holds by then.
package main

import (
	"fmt"
	"io"
	"net"
	"time"

	"github.com/xtaci/smux"
)

func main() {
	clientConn, serverConn := net.Pipe()
	client := must(smux.Client(clientConn, nil))
	server := must(smux.Server(serverConn, nil))
	bulk, bulkPeer := must(client.OpenStream()), must(server.AcceptStream())
	alice, alicePeer := must(client.OpenStream()), must(server.AcceptStream())

	// A slow reader of one stream fills the receive buffer, and the connection stalls.
	must(bulk.Write(make([]byte, smux.DefaultConfig().MaxReceiveBuffer)))
	bulk.SetWriteDeadline(time.Now().Add(time.Second))
	bulk.Write([]byte("more"))

	buffer := []byte("hello, Alice")
	alice.SetWriteDeadline(time.Now().Add(time.Second))
	n, err := alice.Write(buffer)
	fmt.Printf("Write(%q) = %d, %v\n", buffer, n, err)
	copy(buffer, "Bob's secret") // the next user of a pooled buffer
	go alice.Close()

	go io.Copy(io.Discard, bulkPeer) // the slow reader catches up
	fmt.Printf("the peer reads %q\n", must(io.ReadAll(alicePeer)))
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}
