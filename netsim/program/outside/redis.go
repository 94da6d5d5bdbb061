//go:build !js && !wasip1

package outside

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
)

// redis gives each run a place of its own. Channels belong to no database, so a place is a whole process if this
// package starts them. On a server of somebody else it is a numbered database that is empty.
type redis struct {
	mutex sync.Mutex
	free  []place
	homes []*home
	path  string // of redis-server; "": the places are all there are
}

// place is a database of a Redis.
type place struct {
	network, address string
	login            []string // the arguments of AUTH
	number           int
}

func startRedis(ctx context.Context) (*Server, error) {
	path, err := installed("redis-server")
	if err != nil {
		if path, err = installed("valkey-server"); err != nil {
			return nil, fmt.Errorf("a server of Redis is %w", ErrNotInstalled)
		}
	}
	r := &redis{path: path}
	first, err := r.take(ctx)
	if err != nil {
		r.close()
		return nil, err
	}
	r.give(first)
	c, err := first.dial(ctx)
	if err != nil {
		r.close()
		return nil, err
	}
	defer c.Close()
	return &Server{Version: redisVersion(c), driver: r}, nil
}

func connectRedis(ctx context.Context, address string) (*Server, error) {
	u, err := parseAddress(address, Redis)
	if err != nil {
		return nil, err
	}
	at := place{network: "tcp", address: u.Host}
	if password, given := u.User.Password(); given {
		at.login = slices.DeleteFunc([]string{u.User.Username(), password}, func(s string) bool { return s == "" })
	}
	c, err := at.dial(ctx)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	r := &redis{}
	for at.number = 1; at.number < 16; at.number++ { // most programs take 0
		if _, err := do(c, "SELECT", strconv.Itoa(at.number)); err == nil {
			if size, _ := do(c, "DBSIZE"); size == ":0\r\n" {
				r.give(at)
			}
		}
	}
	if len(r.free) < 2 {
		return nil, errors.New("runs need two of its databases 1 to 15 empty")
	}
	return &Server{Version: redisVersion(c), Shared: true, driver: r}, nil
}

func redisVersion(c net.Conn) string {
	info, _ := do(c, "INFO", "server") // without it less is known
	_, rest, _ := strings.Cut(info, "redis_version:")
	release, _, _ := strings.Cut(rest, "\r")
	return strings.TrimSpace("Redis " + release)
}

// dial connects to the database.
func (p place) dial(ctx context.Context) (net.Conn, error) {
	c, err := new(net.Dialer).DialContext(ctx, p.network, p.address)
	if err != nil {
		return nil, err
	}
	if p.login != nil {
		_, err = do(c, append([]string{"AUTH"}, p.login...)...)
	}
	if err == nil {
		_, err = do(c, "SELECT", strconv.Itoa(p.number))
	}
	if err != nil {
		_ = c.Close()
		return nil, err
	}
	return c, nil
}

// do returns the reply to a command as it came.
func do(c net.Conn, words ...string) (string, error) {
	_ = c.SetDeadline(time.Now().Add(patience / 4)) // Write says the same
	_, err := c.Write(redisCommand(words))
	var reply []byte
	for buffer := make([]byte, 4096); err == nil && valueLength(reply) == 0; {
		var n int
		n, err = c.Read(buffer)
		reply = append(reply, buffer[:n]...)
	}
	if bytes.HasPrefix(reply, []byte("-")) {
		return "", errors.New(strings.TrimSpace(string(reply[1:])))
	}
	return string(reply), err
}

func (r *redis) take(ctx context.Context) (place, error) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	if last := len(r.free) - 1; last >= 0 {
		p := r.free[last]
		r.free = r.free[:last]
		return p, nil
	}
	if r.path == "" {
		return place{}, errors.New("all of its empty databases are in use")
	}
	h, err := newHome()
	if err != nil {
		return place{}, err
	}
	r.homes = append(r.homes, h)
	p := place{network: "unix", address: h.path("socket")}
	return p, h.start(ctx, func() error {
		c, err := p.dial(ctx)
		if err == nil {
			_ = c.Close()
		}
		return err
	}, r.path, "--port", "0", "--unixsocket", p.address, "--save", "", "--appendonly", "no")
}

func (r *redis) give(p place) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	r.free = append(r.free, p)
}

func (r *redis) load(_ context.Context, scripts []string) error {
	if len(scripts) > 0 {
		return errors.New("a server of Redis takes no SQL")
	}
	return nil
}

func (r *redis) open(ctx context.Context, s *session) (database, error) {
	p, err := r.take(ctx)
	if err != nil {
		return nil, err
	}
	d := &redisDatabase{server: r, session: s, place: p}
	if d.watch, err = p.dial(ctx); err != nil {
		return nil, err
	}
	if size, err := do(d.watch, "DBSIZE"); size != ":0\r\n" {
		_ = d.watch.Close()
		return nil, errors.Join(fmt.Errorf("its database %d is not empty any more", p.number), err)
	}
	return d, nil
}

func (r *redis) close() {
	var all sync.WaitGroup
	for _, h := range r.homes {
		all.Go(func() {
			if h.server != nil {
				_ = h.server.Process.Kill() // SIGQUIT would dump its core
			}
			h.close()
		})
	}
	all.Wait()
}

// redisDatabase is that of a run.
type redisDatabase struct {
	server  *redis
	session *session
	place   place
	watch   net.Conn
	aged    int64     // the simulated time up to which keys have aged
	since   time.Time // and the real one
}

// ages takes milliseconds off the life of every key that expires.
const ages = `for _, key in ipairs(redis.call('KEYS', '*')) do
	local left = redis.call('PTTL', key)
	if left >= 0 then redis.call('PEXPIRE', key, left - ARGV[1]) end
end`

// age lets keys expire by the simulated clock. It waits while a client watches keys, which would take it for a change.
func (d *redisDatabase) age() (err error) {
	const step = int64(100 * time.Millisecond)
	wall := d.session.wall
	if d.aged > 0 && (wall-d.aged < step || slices.ContainsFunc(d.session.links, func(l *link) bool { return l.conn != nil && l.dialect.(*redisLink).watches })) {
		return nil
	}
	if d.aged > 0 {
		_, err = do(d.watch, "EVAL", ages, "0", fmt.Sprint((time.Duration(wall-d.aged) - time.Since(d.since)).Milliseconds()))
	}
	d.aged, d.since = wall, time.Now()
	return err
}

var redisNumber = regexp.MustCompile(`\d+`)

func (d *redisDatabase) dial(ctx context.Context, l *link) (dialect, error) {
	var err error
	if l.conn, err = d.place.dial(ctx); err != nil {
		return nil, err
	}
	id, err := do(l.conn, "CLIENT", "ID")
	return &redisLink{link: l, database: d, id: redisNumber.FindString(id)}, err
}

func (d *redisDatabase) tables(context.Context) (int, error) { return 0, nil }

func (d *redisDatabase) close(context.Context) {
	defer d.watch.Close()
	if d.server.path != "" {
		_, _ = do(d.watch, "SCRIPT", "FLUSH") // the next command says the same
	}
	if _, err := do(d.watch, "FLUSHDB"); err == nil {
		d.server.give(d.place)
	}
}
