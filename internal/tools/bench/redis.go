package main

import (
	"bytes"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"strconv"
	"time"
)

// startRedis starts a Redis process and returns a connection to it. If durable is set, Redis syncs each write to disk
// before it responds.
func (sys *systemUnderTest) startRedis(durable bool, args ...string) (c *rawClient, address string, err error) {
	addresses, err := freeAddresses(1)
	if err != nil {
		return nil, "", err
	}
	dir, err := os.MkdirTemp(sys.scratch, "redis")
	if err != nil {
		return nil, "", err
	}
	address = addresses[0]
	host, port, _ := net.SplitHostPort(address) // a listener's address is valid
	args = append(args, "--bind", host, "--port", port, "--dir", dir, "--save", "")
	if durable {
		args = append(args, "--appendonly", "yes", "--appendfsync", "always")
	}
	if err := sys.startProcess(competitorForColumn(colRedis).program, args...); err != nil {
		return nil, "", err
	}
	_, err = pollUntil(startTimeout, "Redis is not responding", func() (bool, error) {
		if c, err = sys.connect(address); err != nil {
			return false, sys.ctx.Err() // not listening yet
		}
		c.readResponse = readRedisReply
		return c.roundTripWithTimeout(encodeRedisCommand("PING")) == nil, nil
	})
	return c, address, err
}

func encodeRedisCommand(args ...string) []byte {
	text := fmt.Appendf(nil, "*%d\r\n", len(args))
	for _, arg := range args {
		text = fmt.Appendf(text, "$%d\r\n%s\r\n", len(arg), arg)
	}
	return text
}

// readRedisReply reads one reply into c.body. For an array, c.body holds the last element.
func readRedisReply(c *rawClient) error {
	line, err := c.reader.ReadSlice('\n')
	if err != nil {
		return err
	}
	kind, text := line[0], bytes.TrimSpace(line[1:])
	if kind == '+' || kind == ':' {
		c.body = append(c.body[:0], text...)
		return nil
	}
	n, err := strconv.Atoi(string(text))
	switch {
	case err == nil && n >= 0 && kind == '$':
		c.body = slices.Grow(c.body[:0], n+2)[:n]
		_, err = io.ReadFull(c.reader, c.body[:n+2])
		return err
	case err == nil && n >= 0 && kind == '*':
		for ; n > 0 && err == nil; n-- {
			err = readRedisReply(c)
		}
		return err
	}
	return statusError(fmt.Sprintf("unexpected reply %q", line))
}

// startRedisWatch starts a Redis primary with replicas. It returns a writer connected to the primary, and a watcher
// that subscribes to keyspace events on one replica.
func startRedisWatch(sys *systemUnderTest) (writerAndWatcher, error) {
	primary, address, err := sys.startRedis(true, "--repl-diskless-sync-delay", "0")
	if err != nil {
		return writerAndWatcher{}, err
	}
	host, port, _ := net.SplitHostPort(address) // a listener's address is valid
	var replica *rawClient
	for range replicas - 1 {
		if replica, _, err = sys.startRedis(true, "--replicaof", host, port, "--notify-keyspace-events", "E$"); err != nil {
			return writerAndWatcher{}, err
		}
	}
	if _, err := pollUntil(startTimeout, "the Redis replicas have not caught up", func() (bool, error) {
		if err := primary.roundTripWithTimeout(encodeRedisCommand("SET", "ready", "1")); err != nil {
			return false, err
		}
		err := primary.roundTripWithTimeout(encodeRedisCommand("WAIT", strconv.Itoa(replicas-1), "100"))
		return string(primary.body) == strconv.Itoa(replicas-1), err
	}); err != nil {
		return writerAndWatcher{}, err
	}
	if err := replica.roundTripWithTimeout(encodeRedisCommand("SUBSCRIBE", "__keyevent@0__:set")); err != nil {
		return writerAndWatcher{}, err
	}
	return writerAndWatcher{
		write: func(key string) error {
			return primary.roundTripWithTimeout(encodeRedisCommand("SET", key, plainValue))
		},
		event: func() ([]byte, error) {
			err := readRedisReply(replica)
			return replica.body, err
		},
	}, replica.conn.SetDeadline(time.Time{})
}
