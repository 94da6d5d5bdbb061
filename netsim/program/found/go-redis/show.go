//go:build ignore

// ReceiveTimeout drops the first half of a message, and takes the second half for a new reply.
package main

import (
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/redis/go-redis/v9/internal/proto"
)

// serve answers as Redis does. Its one message arrives in two parts, as after a lost packet.
func serve(ln net.Listener) {
	conn, _ := ln.Accept()
	for rd := proto.NewReader(conn); ; {
		command, err := rd.ReadSlice()
		switch {
		case err != nil:
			return
		case command[0] == "hello":
			io.WriteString(conn, "%1\r\n+proto\r\n:3\r\n")
		case command[0] == "subscribe":
			io.WriteString(conn, ">3\r\n$9\r\nsubscribe\r\n$6\r\norders\r\n:1\r\n")
			io.WriteString(conn, ">3\r\n$7\r\nmessage\r\n$6\r\norders\r\n$12\r\nfirst,")
			time.Sleep(2 * time.Second)
			io.WriteString(conn, "second\r\n")
		default:
			io.WriteString(conn, "+OK\r\n")
		}
	}
}

func main() {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		panic(err)
	}
	go serve(ln)

	ctx := context.Background()
	pubsub := redis.NewClient(&redis.Options{Addr: ln.Addr().String()}).Subscribe(ctx, "orders")
	fmt.Println(pubsub.Receive(ctx))
	for {
		msg, err := pubsub.ReceiveTimeout(ctx, 200*time.Millisecond)
		if !os.IsTimeout(err) { // a timeout means "no message yet"
			fmt.Println(msg, err)
			return
		}
	}
}
