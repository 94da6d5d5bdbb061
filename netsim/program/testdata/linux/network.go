package main

import (
	"context"
	"errors"
	"io"
	"net"
	"os"
	"runtime"
	"syscall"
	"time"
)

const patience = 100 * time.Millisecond

// pair returns the dialing and the accepting end of a connection.
func pair() (here, there *net.TCPConn) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	check(err)
	defer l.Close()
	dialed, err := net.Dial("tcp", l.Addr().String())
	check(err)
	accepted, err := l.Accept()
	check(err)
	return dialed.(*net.TCPConn), accepted.(*net.TCPConn)
}

// settled gives the kernel the time to carry what was sent over the loopback.
func settled() { time.Sleep(20 * time.Millisecond) }

// readDeadline returns the deadline for a read that should not time out. A native process can stall for seconds.
func readDeadline() time.Time {
	if runtime.GOARCH == "wasm" {
		return time.Now().Add(patience)
	}
	return time.Now().Add(time.Minute)
}

func read(c net.Conn) error {
	check(c.SetReadDeadline(readDeadline()))
	return second(c.Read(make([]byte, 10)))
}

func write(c net.Conn) error { return second(c.Write([]byte("x"))) }

// connections tests orderly shutdown.
func connections() {
	here, there := pair()
	say("addresses", here.LocalAddr().String() == there.RemoteAddr().String(), here.RemoteAddr().String() == there.LocalAddr().String(), there.LocalAddr().(*net.TCPAddr).IP)
	say("half-closed", write(here), here.CloseWrite())
	text, err := io.ReadAll(there)
	say("read to the end", string(text), err, read(there))
	say("write after CloseWrite", write(here))
	say("the other direction", write(there), there.Close())
	text, err = io.ReadAll(here)
	say("its end", string(text), err)
	say("close", here.Close())
	say("close again", here.Close())
	say("read after close", second(here.Read(make([]byte, 1))))

	here, there = pair()
	say("CloseRead", here.CloseRead())
	say("CloseRead, then read", read(here))
	say("CloseRead, then write", write(here), read(there))

	here, there = pair()
	check(there.Close())
	settled()
	say("the other side closed", read(here), read(here))

	here, _ = pair()
	done := make(chan error)
	check(here.SetReadDeadline(readDeadline())) // the goroutine may start after Close
	go func() { done <- second(here.Read(make([]byte, 10))) }()
	settled()
	say("closed while reading", here.Close(), <-done)
}

// resets tests the ways to cause a connection reset.
func resets() {
	here, there := pair()
	check(there.Close())
	settled()
	say("write to who closed", write(here))
	settled()
	say("write to who closed again", write(here), write(here))
	say("read then", read(here), read(here))

	here, there = pair()
	check(there.SetLinger(0))
	check(there.Close())
	settled()
	say("reset, then read", read(here), read(here))
	say("reset, then read, then write", write(here))

	here, there = pair()
	check(there.SetLinger(0))
	check(there.Close())
	settled()
	say("reset, then write", write(here), write(here))
	say("reset, then write, then read", read(here))

	here, there = pair()
	check(write(there))
	check(there.SetLinger(0))
	check(there.Close())
	settled()
	say("reset behind data", read(here), read(here), read(here))

	here, there = pair()
	check(write(here))
	settled()
	check(there.Close())
	settled()
	say("closed with unread data", read(here))

	l, err := net.Listen("tcp", "127.0.0.1:0")
	check(err)
	waits, err := net.Dial("tcp", l.Addr().String())
	check(err)
	settled()
	check(l.Close())
	settled()
	say("nobody accepted it", read(waits))
	err = second(net.Dial("tcp", l.Addr().String()))
	say("refused", err, errors.Is(err, syscall.ECONNREFUSED))
}

// deadlines tests that deadlines unblock calls.
func deadlines() {
	here, there := pair()
	check(here.SetReadDeadline(time.Now().Add(patience)))
	err := second(here.Read(make([]byte, 10)))
	say("read", err, errors.Is(err, os.ErrDeadlineExceeded), err.(net.Error).Timeout())
	say("the connection goes on", write(there), read(here))
	check(here.SetReadDeadline(time.Now().Add(-time.Second)))
	say("a deadline that is over", second(here.Read(make([]byte, 1))))
	check(here.SetDeadline(time.Time{}))
	count, large := 0, make([]byte, 64<<20)
	for again := true; again; {
		check(here.SetWriteDeadline(time.Now().Add(patience)))
		count, err = here.Write(large)
		again = runtime.GOARCH != "wasm" && count == 0 && os.IsTimeout(err) // the deadline passed before Write began
	}
	say("write to who does not read", count > 0, count < 64<<20, err)
	check(there.Close())
	l, err := net.Listen("tcp", "127.0.0.1:0")
	check(err)
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	say("a dial that nobody wants", second((&net.Dialer{}).DialContext(ctx, "tcp", l.Addr().String())))
	check(l.(*net.TCPListener).SetDeadline(time.Now().Add(patience)))
	say("accept", second(l.Accept()))
	time.AfterFunc(patience, func() { l.Close() })
	check(l.(*net.TCPListener).SetDeadline(time.Time{}))
	say("closed while accepting", second(l.Accept()))
}

// ports tests used and unused ports.
func ports() {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	check(err)
	at := l.Addr().(*net.TCPAddr)
	say("a free port", at.IP, at.Port >= 32768)
	again := second(net.Listen("tcp", l.Addr().String()))
	say("in use", again, errors.Is(again, syscall.EADDRINUSE))
	other, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 2), Port: at.Port})
	say("another address, same port", err)
	if err == nil {
		c, err := net.Dial("tcp", other.Addr().String())
		say("who dialed it", c.LocalAddr().(*net.TCPAddr).IP, err)
		check(errors.Join(c.Close(), other.Close()))
	}
	asked := ""
	options := func(network, _ string, raw syscall.RawConn) error {
		asked += network + " "
		var err error
		check(raw.Control(func(fd uintptr) { err = syscall.SetsockoptInt(int(fd), syscall.SOL_SOCKET, syscall.SO_REUSEADDR, 1) }))
		return err
	}
	config := net.ListenConfig{Control: options}
	set, err := config.Listen(context.Background(), "tcp4", "127.0.0.1:0")
	check(err)
	_, err = (&net.Dialer{Control: options}).Dial("tcp", set.Addr().String())
	say("options", asked, err, set.Close())
	check(l.Close())
	l, err = net.Listen("tcp", l.Addr().String())
	say("free again", err)
	p, err := net.ListenPacket("udp", l.Addr().String())
	say("the same of UDP", err)
	say("the same of UDP twice", second(net.ListenPacket("udp", p.LocalAddr().String())))
}

// datagrams tests UDP.
func datagrams() {
	one, err := net.ListenPacket("udp", "127.0.0.1:0")
	check(err)
	two, err := net.Dial("udp", one.LocalAddr().String())
	check(err)
	say("address of who dialed", two.LocalAddr().(*net.UDPAddr).IP)
	say("buffers", two.(*net.UDPConn).SetWriteBuffer(65000), one.(*net.UDPConn).SetReadBuffer(65000))
	say("a free port", one.LocalAddr().(*net.UDPAddr).Port >= 32768)
	buf := make([]byte, 4)
	for _, text := range []string{"short", "", "next"} {
		say("send "+text, second(two.Write([]byte(text))))
		count, from, err := one.ReadFrom(buf)
		say("receive "+text, string(buf[:count]), err, from.String() == two.LocalAddr().String())
	}
	say("too long", second(two.Write(make([]byte, 65508))))
	check(one.SetReadDeadline(time.Now().Add(patience)))
	_, _, err = one.ReadFrom(buf)
	say("nothing comes", err)
	check(one.Close())
	check(write(two))
	settled()
	say("nobody listens, then read", read(two))
}

// sockets tests Unix sockets.
func sockets() {
	l, err := net.Listen("unix", "s")
	check(err)
	say("listen", l.Addr())
	say("in use", second(net.Listen("unix", "s")))
	c, err := net.Dial("unix", "s")
	check(err)
	there, err := l.Accept()
	check(err)
	say("talk", write(c), read(there))
	check(c.Close())
	say("the end", read(there))
	check(l.Close())
	say("gone", second(net.Dial("unix", "s")))
}
