//go:build ignore

// A Read that times out inside a frame header loses its place in the HTTP/3 stream.
package main

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"time"

	"github.com/quic-go/quic-go"
	"github.com/quic-go/quic-go/http3"
)

func main() {
	resume := make(chan struct{})
	cert := must(tls.LoadX509KeyPair("internal/testdata/cert.pem", "internal/testdata/priv.key"))
	server := http3.Server{TLSConfig: &tls.Config{Certificates: []tls.Certificate{cert}}}
	server.Handler = http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.(http.Flusher).Flush()
		str := w.(http3.HTTPStreamer).HTTPStream().QUICStream()
		defer str.Close()
		// Two valid DATA frames. A packet ends after the type of the second, and the next is late.
		str.Write([]byte("\x00\x05first" + "\x00"))
		<-resume
		str.Write([]byte("\x0esecond message"))
	})
	loopback := &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)}
	socket := must(net.ListenUDP("udp", loopback))
	go server.Serve(socket)

	ctx := context.Background()
	config := &tls.Config{InsecureSkipVerify: true, NextProtos: []string{"h3"}}
	conn := must(quic.Dial(ctx, must(net.ListenUDP("udp", loopback)), socket.LocalAddr(), config, nil))
	str := must(new(http3.Transport).NewClientConn(conn).OpenRequestStream(ctx))
	str.SendRequestHeader(must(http.NewRequest(http.MethodGet, "https://localhost/", nil)))
	must(str.ReadResponse())
	must(io.ReadFull(str, make([]byte, len("first"))))

	str.SetReadDeadline(time.Now().Add(2 * time.Second))
	_, err := str.Read(make([]byte, 100))
	fmt.Println("Read while the packet is late:", err)

	close(resume)
	str.SetReadDeadline(time.Time{})
	rest, err := io.ReadAll(str)
	fmt.Printf("next reads: %q, error: %v\n", rest, err)
	fmt.Println("connection closed:", conn.Context().Err() != nil)
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}
