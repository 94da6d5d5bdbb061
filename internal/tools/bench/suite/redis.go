package suite

import (
	"bytes"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"sync"
	"time"
)

const redisProgram = "redis-server" // also the name of its Debian package

// redisVersion returns the version of Redis, or "" if it is not installed.
var redisVersion = sync.OnceValue(func() string {
	text, _ := exec.Command(redisProgram, "--version").Output() // an error leaves the version unknown
	return string(regexp.MustCompile(`\d+\.\d+\.\d+`).Find(text))
})

// redisPrimary is a connection to a Redis process that has replicas.
type redisPrimary struct {
	*rawClient
	address string
	replica *rawClient // a connection to one of them
}

// startReplicatedRedis starts as many processes as a shard has replicas. replicaArgs are further arguments for all but
// the primary.
func (sys *systemUnderTest) startReplicatedRedis(durable bool, replicaArgs ...string) (p redisPrimary, err error) {
	if p.rawClient, p.address, err = sys.startRedis(durable, "--repl-diskless-sync-delay", "0"); err != nil {
		return p, err
	}
	host, port, _ := net.SplitHostPort(p.address) // a listener's address is valid
	for range replicas - 1 {
		if p.replica, _, err = sys.startRedis(durable, append([]string{"--replicaof", host, port}, replicaArgs...)...); err != nil {
			return p, err
		}
	}
	return p, p.waitForReplicas()
}

// waitForReplicas waits until all replicas have all writes so far.
func (p redisPrimary) waitForReplicas() error {
	if err := p.roundTripWithTimeout(encodeRedisCommand("SET", "ready", "1")); err != nil { // WAIT covers the connection's last write
		return err
	}
	all := strconv.Itoa(replicas - 1)
	_, err := pollUntil(startTimeout, "the Redis replicas have not caught up", func() (bool, error) {
		err := p.roundTripWithTimeout(encodeRedisCommand("WAIT", all, "100"))
		return string(p.body) == all, err
	})
	return err
}

// startRedis starts a Redis process and returns a connection to it. If durable is set, Redis syncs each write to disk
// before it responds.
func (sys *systemUnderTest) startRedis(durable bool, args ...string) (c *rawClient, address string, err error) {
	addresses, err := sys.reserveAddresses(1)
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
	if err := sys.startProcess(redisProgram, args...); err != nil {
		return nil, "", err
	}
	err = waitUntilNil(sys.ctx, func() (err error) {
		if c, err = sys.connect(address); err != nil {
			return err
		}
		c.readResponse = readRedisReply
		return c.roundTripWithTimeout(encodeRedisCommand("PING"))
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
	primary, err := sys.startReplicatedRedis(true, "--notify-keyspace-events", "E$")
	if err != nil {
		return writerAndWatcher{}, err
	}
	replica := primary.replica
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
