//go:build !js && !wasip1

package outside

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strconv"
	"strings"
	"sync"
)

// localRedisDriver starts a Redis server process for each concurrent run, because channels, scripts and functions are
// shared by all databases of a server. A run has unrestricted access to its own server.
type localRedisDriver struct {
	mutex     sync.Mutex
	free      []redisEndpoint
	processes []*serverProcess
	path      string // of redis-server
}

// redisEndpoint identifies a database on a Redis server.
type redisEndpoint struct {
	network, address string
	login            []string // the arguments of AUTH
	number           int
}

func startRedis(ctx context.Context) (*Server, error) {
	path, err := findExecutable("redis-server")
	if err != nil {
		if path, err = findExecutable("valkey-server"); err != nil {
			return nil, fmt.Errorf("the Redis server is %w", ErrNotInstalled)
		}
	}
	r := &localRedisDriver{path: path}
	first, err := r.acquireEndpoint(ctx)
	if err != nil {
		r.close()
		return nil, err
	}
	r.releaseEndpoint(first)
	c, err := first.dial(ctx)
	if err != nil {
		r.close()
		return nil, err
	}
	defer c.Close()
	info, _ := redisInfo(c) // an error loses only the version
	return &Server{Version: strings.TrimSpace("Redis " + info["redis_version"]), driver: r}, nil
}

// redisInfo returns the fields of the reply to INFO.
func redisInfo(c net.Conn) (map[string]string, error) {
	reply, err := queryRedis(c, "INFO")
	info := map[string]string{}
	for line := range strings.Lines(reply.text) {
		name, value, _ := strings.Cut(strings.TrimSpace(line), ":")
		info[name] = value
	}
	return info, err
}

// dial connects to the database.
func (p redisEndpoint) dial(ctx context.Context) (net.Conn, error) {
	c, err := new(net.Dialer).DialContext(ctx, p.network, p.address)
	if err != nil {
		return nil, err
	}
	if p.login != nil {
		_, err = runRedisCommand(c, append([]string{"AUTH"}, p.login...)...)
	}
	if err == nil {
		_, err = runRedisCommand(c, "SELECT", strconv.Itoa(p.number))
	}
	if err != nil {
		_ = c.Close()
		return nil, err
	}
	return c, nil
}

func (r *localRedisDriver) acquireEndpoint(ctx context.Context) (redisEndpoint, error) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	if last := len(r.free) - 1; last >= 0 {
		p := r.free[last]
		r.free = r.free[:last]
		return p, nil
	}
	h, err := newServerProcess()
	if err != nil {
		return redisEndpoint{}, err
	}
	r.processes = append(r.processes, h)
	p := redisEndpoint{network: "unix", address: h.path("socket")}
	return p, h.start(ctx, func() error {
		c, err := p.dial(ctx)
		if err == nil {
			_ = c.Close()
		}
		return err
	}, r.path, "--port", "0", "--unixsocket", p.address, "--save", "", "--appendonly", "no")
}

func (r *localRedisDriver) releaseEndpoint(p redisEndpoint) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	r.free = append(r.free, p)
}

func (r *localRedisDriver) loadSchema(_ context.Context, scripts []string) error {
	return rejectSQLScripts(scripts)
}

func rejectSQLScripts(scripts []string) error {
	if len(scripts) > 0 {
		return errors.New("cannot load SQL scripts into Redis")
	}
	return nil
}

func (r *localRedisDriver) openDatabase(ctx context.Context, s *runSession) (perRunDatabase, error) {
	p, err := r.acquireEndpoint(ctx)
	if err != nil {
		return nil, err
	}
	control, err := p.dial(ctx)
	if err != nil {
		return nil, err
	}
	return &redisDatabase{session: s, endpoint: p, control: control, scripts: luaScriptCache{}, release: func(context.Context) {
		_, _ = runRedisCommand(control, "FUNCTION", "FLUSH") // fails before Redis 7, which has no functions
		if _, err := runRedisCommand(control, "FLUSHALL"); err == nil {
			r.releaseEndpoint(p)
		}
	}}, nil
}

func (r *localRedisDriver) close() {
	var all sync.WaitGroup
	for _, h := range r.processes {
		all.Go(func() {
			if h.server != nil {
				_ = h.server.Process.Kill() // SIGQUIT would cause a core dump
			}
			h.close()
		})
	}
	all.Wait()
}

// redisDatabase holds the Redis state of one simulated run.
type redisDatabase struct {
	session  *runSession
	endpoint redisEndpoint
	control  net.Conn      // the administrator's connection; it runs nothing that comes from the program
	account  *redisAccount // nil on a server that this package started
	scripts  luaScriptCache
	clock    redisClock
	release  func(context.Context) // removes the data of the run
}

// keyPrefix returns the prefix of all keys of the run.
func (d *redisDatabase) keyPrefix() string {
	if d.account == nil {
		return ""
	}
	return d.account.keyPrefix()
}

func (d *redisDatabase) dial(ctx context.Context, l *link) (wireProtocol, error) {
	connect := d.endpoint.dial
	if d.account != nil {
		connect = d.account.dial
	}
	conn, err := connect(ctx)
	if err != nil {
		return nil, err
	}
	id, err := queryRedis(conn, "CLIENT", "ID")
	if err != nil {
		_ = conn.Close()
		return nil, err
	}
	l.conn = conn
	return &redisProxy{link: l, database: d, id: id.text}, nil
}

func (d *redisDatabase) countTables(context.Context) (int, error) { return 0, nil }

func (d *redisDatabase) close(ctx context.Context) {
	d.release(ctx)
	_ = d.control.Close()
}
