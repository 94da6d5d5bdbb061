// Command yamux shows that after a write timeout, the next Write returns nil before its bytes are sent.
package main

import (
	"fmt"
	"io"
	"net"
	"time"

	"github.com/hashicorp/yamux"

	"github.com/sequitur-kv/sequitur/netsim/program/found/internal/demo"
)

const header = 12 // bytes of a frame before its data

func main() {
	config := yamux.DefaultConfig()
	config.ConnectionWriteTimeout = time.Second // instead of ten

	// Bytes travel from the client to the server only when main copies them from near to far, so it can stall the link.
	clientConn, near := net.Pipe()
	far, serverConn := net.Pipe()
	go func() { _, _ = io.Copy(near, far) }()
	client := demo.Must(yamux.Client(clientConn, config))
	server := demo.Must(yamux.Server(serverConn, config))
	go func() { demo.Must(io.CopyN(far, near, header)) }()
	stream := demo.Must(client.Open())
	peer := demo.Must(server.Accept())

	_, err := stream.Write([]byte("first,"))
	fmt.Println("Write on a stalled link:", err)

	demo.Must(io.CopyN(far, near, header+6)) // the link recovers, and is slow for another 800 ms
	time.AfterFunc(800*time.Millisecond, func() { _, _ = io.Copy(far, near) })
	buffer := []byte("second")
	_, err = stream.Write(buffer)
	fmt.Println("next Write:", err)
	copy(buffer, "REUSED") // io.Writer allows this once Write has returned

	got := make([]byte, 12)
	demo.Must(io.ReadFull(peer, got))
	fmt.Printf("the peer reads %q\n", got)
}
