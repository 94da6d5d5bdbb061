//go:build ignore

// PipelineClient does not send a request if the one behind it has expired in the queue.
package main

import (
	"fmt"
	"net"
	"sync/atomic"
	"time"

	"github.com/valyala/fasthttp"
)

func main() {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		panic(err)
	}
	var served atomic.Int32
	go fasthttp.Serve(ln, func(*fasthttp.RequestCtx) { served.Add(1) })

	connect := make(chan struct{})
	client := &fasthttp.PipelineClient{
		Addr: ln.Addr().String(),
		Dial: func(addr string) (net.Conn, error) {
			<-connect // connecting takes a moment
			return net.Dial("tcp", addr)
		},
	}
	get := func(timeout time.Duration) error {
		var req fasthttp.Request
		req.SetRequestURI("http://" + client.Addr)
		return client.DoTimeout(&req, nil, timeout)
	}

	patient := make(chan error)
	go func() { patient <- get(10 * time.Second) }()
	for client.PendingRequests() == 0 {
		time.Sleep(time.Millisecond)
	}
	fmt.Println("request with 100 ms:", get(100*time.Millisecond))
	time.Sleep(100 * time.Millisecond)
	close(connect)

	fmt.Println("request with 10 s:", <-patient)
	fmt.Println("requests that the server got:", served.Load())
}
