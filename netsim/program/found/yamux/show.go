//go:build ignore

// A Write returns nil before its bytes are sent, if an earlier Write of the stream has timed out.
package main

import (
	"fmt"
	"io"
	"net"
	"time"

	"github.com/hashicorp/yamux"
)

const header = 12 // bytes of a frame before its data

func main() {
	config := yamux.DefaultConfig()
	config.ConnectionWriteTimeout = time.Second // instead of ten

	// The link from the client to the server carries only what this function copies.
	clientConn, near := net.Pipe()
	far, serverConn := net.Pipe()
	go io.Copy(near, far)
	client := must(yamux.Client(clientConn, config))
	server := must(yamux.Server(serverConn, config))
	go io.CopyN(far, near, header)
	stream := must(client.Open())
	peer := must(server.Accept())

	_, err := stream.Write([]byte("first,"))
	fmt.Println("Write on a stalled link:", err)

	must(io.CopyN(far, near, header+6)) // the link recovers, and is slow for another 200 ms
	time.AfterFunc(200*time.Millisecond, func() { io.Copy(far, near) })
	buffer := []byte("second")
	_, err = stream.Write(buffer)
	fmt.Println("next Write:", err)
	copy(buffer, "REUSED") // io.Writer allows this once Write has returned

	got := make([]byte, 12)
	must(io.ReadFull(peer, got))
	fmt.Printf("the peer reads %q\n", got)
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}
