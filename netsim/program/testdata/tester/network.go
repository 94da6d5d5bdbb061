package main

import (
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"net"
	"net/http"
	"os"
	"strings"
	"sync/atomic"
	"syscall"
	"time"
)

// sockets tests Unix sockets, socket options and unknown host names.
func sockets() {
	own, err := net.InterfaceAddrs()
	fmt.Println(own, err)
	_, err = net.Dial("tcp", "nobody:80")
	fmt.Println(err)
	for _, address := range []string{"unix s.sock", "unix /tmp/s.sock", "tcp :9000"} {
		network, where, _ := strings.Cut(address, " ")
		l, err := net.Listen(network, where)
		check(err)
		go func() {
			conn, err := l.Accept()
			check(err)
			if tcp, ok := conn.(*net.TCPConn); ok {
				check(errors.Join(tcp.SetReadBuffer(1<<20), tcp.SetWriteBuffer(1<<20), tcp.SetNoDelay(true), tcp.SetLinger(0)))
			} else {
				_, err = conn.Write([]byte("hello"))
				check(err)
			}
			conn.Close()
		}()
		conn, err := net.Dial(network, l.Addr().String())
		check(err)
		text, err := io.ReadAll(conn)
		fmt.Println(string(text), err == nil, errors.Is(err, syscall.ECONNRESET))
	}
}

// echo sends datagrams back.
func echo() { echoAt(":9000") }

// near is like echo, but for its own node only.
func near() { echoAt("127.0.0.1:9000") }

func echoAt(address string) {
	socket, err := net.ListenPacket("udp", address)
	check(err)
	for buf := make([]byte, 1<<16); ; {
		n, from, err := socket.ReadFrom(buf)
		check(err)
		_, err = socket.WriteTo(buf[:n], from)
		check(err)
	}
}

// shout sends datagrams to a client that is connected to another address, from the same port.
func shout() {
	socket, err := net.ListenPacket("udp", ":9000")
	check(err)
	client, err := net.ResolveUDPAddr("udp", "client:32768")
	check(err)
	for range 1000 {
		_, err = socket.WriteTo([]byte("stranger"), client)
		check(err)
		time.Sleep(time.Millisecond)
	}
}

// call sends datagrams to the server and to itself, and counts the replies.
func call() {
	go echo()
	for _, host := range []string{"server", "localhost"} {
		socket, err := net.Dial("udp", host+":9000")
		check(err)
		answers := 0
		for i := range 200 {
			_, err := fmt.Fprint(socket, i)
			check(err)
			check(socket.SetReadDeadline(time.Now().Add(20 * time.Millisecond)))
			buf := make([]byte, 10)
			if n, err := socket.Read(buf); err == nil && string(buf[:n]) == fmt.Sprint(i) {
				answers++
			} else if !errors.Is(err, os.ErrDeadlineExceeded) {
				panic(err)
			}
		}
		_, err = socket.Write(make([]byte, 1<<16))
		fmt.Println(host, answers, errors.Is(err, syscall.EMSGSIZE), socket.LocalAddr())
	}
}

// count counts requests in memory.
func count() {
	var count atomic.Int64
	http.HandleFunc("/count", func(w http.ResponseWriter, r *http.Request) {
		host, _, _ := net.SplitHostPort(r.RemoteAddr)
		w.Header().Set("Greeting", "hello "+r.Header.Get("Name")+" at "+r.Host)
		fmt.Fprintf(w, "%d for %s", count.Add(1), host)
	})
	check(http.ListenAndServe(":8080", nil))
}

// ask requests the count from the server ten times per second, and prints the responses.
func ask() {
	client := &http.Client{Timeout: 500 * time.Millisecond}
	for {
		answer, err := client.Get("http://server:8080/count")
		if err != nil {
			fmt.Println(err)
		} else {
			body, err := io.ReadAll(answer.Body)
			answer.Body.Close()
			fmt.Println(answer.StatusCode, string(body), err)
		}
		time.Sleep(100 * time.Millisecond)
	}
}

// give sends a megabyte to each client, and exits after five seconds.
func give() {
	l, err := net.Listen("tcp", ":9000")
	check(err)
	time.AfterFunc(5*time.Second, func() { os.Exit(0) })
	for {
		conn, err := l.Accept()
		check(err)
		_, _ = conn.Write(megabyte()) // the client may disconnect early
	}
}

func megabyte() []byte {
	data := make([]byte, 1<<20)
	for i := range data {
		data[i] = byte(i ^ i>>8 ^ i>>16)
	}
	return data
}

// take reads from the server until the connection ends, prints how it ended, and connects
// once more.
func take() {
	conn, err := net.Dial("tcp", "server:9000")
	check(err)
	data := make([]byte, 1<<20)
	_, err = io.ReadFull(conn, data)
	fmt.Println("whole:", crc32.ChecksumIEEE(data) == crc32.ChecksumIEEE(megabyte()), err)
	more, err := io.ReadAll(conn)
	fmt.Println("then:", len(more), err)
	_, err = net.Dial("tcp", "server:9000")
	fmt.Println("again:", err)
}

// hold accepts connections and never writes to them.
func hold() {
	l, err := net.Listen("tcp", ":9000")
	check(err)
	for {
		_, err := l.Accept()
		check(err)
	}
}

// rest blocks on connections with different keep-alive settings.
func rest() {
	for _, keep := range []net.KeepAliveConfig{{}, {Enable: true}, {Enable: true, Idle: time.Second, Interval: time.Second, Count: 3}} {
		conn, err := (&net.Dialer{KeepAlive: -1, KeepAliveConfig: keep}).Dial("tcp", "server:9000")
		check(err)
		go func() {
			start := time.Now()
			_, err := conn.Read(make([]byte, 1))
			fmt.Println(keep.Enable, time.Since(start).Round(time.Second), errors.Is(err, syscall.ETIMEDOUT))
		}()
	}
	time.Sleep(time.Hour)
}

// dial prints how long a failing dial takes.
func dial() {
	start := time.Now()
	_, err := net.Dial("tcp", "server:9000")
	fmt.Println(time.Since(start).Round(time.Second), err)
}

// self sends a request to its own server.
func self() {
	l, err := net.Listen("tcp", "127.0.0.1:9000")
	check(err)
	fmt.Println(l.Addr())
	go http.Serve(l, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { fmt.Fprint(w, r.RemoteAddr[:10]) }))
	for _, host := range []string{"localhost", "127.0.0.1", "server"} {
		answer, err := http.Get("http://" + host + ":9000")
		if err != nil {
			fmt.Println(err)
			continue
		}
		body, err := io.ReadAll(answer.Body)
		fmt.Println(string(body), err)
	}
	time.Sleep(time.Hour)
}

// addresses listens on one port at two addresses, and looks up names that only a DNS server could resolve.
func addresses() {
	for _, at := range []string{"server:9100", "127.0.0.1:9100", ":9100", ":9200", "127.0.0.1:9200"} {
		l, err := net.Listen("tcp", at)
		if err != nil {
			fmt.Println(err)
			continue
		}
		fmt.Println(l.Addr())
		go http.Serve(l, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, l.Addr()) }))
	}
	for _, at := range []string{"server:9100", "localhost:9100", "server:9200"} {
		answer, err := http.Get("http://" + at)
		check(err)
		body, err := io.ReadAll(answer.Body)
		fmt.Println(string(body), err)
	}
	start := time.Now()
	_, _, err := net.LookupSRV("store", "tcp", "example.invalid")
	fmt.Println(err)
	_, err = net.LookupTXT("example.invalid")
	fmt.Println(err, time.Since(start).Round(time.Second))
}
