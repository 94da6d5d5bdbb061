//go:build !js && !wasip1

package outside

import (
	"errors"
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/netsim"
)

// usersRedis starts a server with a function, a cached script and a key in every database. It also returns an
// administrator's connection.
func usersRedis(t *testing.T) (usersServer, net.Conn) {
	at := started(t, Redis).driver.(*localRedisDriver).free[0]
	admin := must(at.dial(t.Context()))
	t.Cleanup(func() { admin.Close() })
	must(runRedisCommand(admin, "FUNCTION", "LOAD", "#!lua name=shop\nredis.register_function('wipe', function() return redis.call('FLUSHALL') end)"))
	hash := must(queryRedis(admin, "SCRIPT", "LOAD", "return 42")).text
	must(runRedisCommand(admin, "EVAL", "for db = 0, 14 do redis.call('SELECT', db) redis.call('SET', 'theirs', db, 'EX', 1000) end", "0"))
	const keys = `local all = {}
		for db = 0, 15 do
			redis.call('SELECT', db)
			for _, key in ipairs(redis.call('KEYS', '*')) do
				table.insert(all, {db, key, redis.call('DUMP', key), redis.call('PEXPIRETIME', key)})
			end
		end
		return all`
	return usersServer{Redis, overTCP(t, at.address), func() string {
		return fmt.Sprintf("%q", []string{must(runRedisCommand(admin, "EVAL", keys, "0")), must(runRedisCommand(admin, "FUNCTION", "DUMP")), must(runRedisCommand(admin, "ACL", "LIST")),
			must(runRedisCommand(admin, "SCRIPT", "EXISTS", hash)), must(runRedisCommand(admin, "CONFIG", "GET", "maxmemory"))})
	}}, admin
}

// call sends a command whose words are separated by spaces, or by "|" if it has one. It returns the scalars of the reply.
func (c *testClient) call(command string) string {
	words := strings.Fields(command)
	if strings.Contains(command, "|") {
		words = strings.Split(command, "|")
	}
	r, _ := c.send(encodeRedisCommand(words))
	return scalars(r.Data)
}

func scalars(reply []byte) string {
	var flatten func(v respValue) []string
	flatten = func(v respValue) (all []string) {
		if !v.isAggregate() {
			return []string{v.text}
		}
		for _, item := range v.items {
			all = append(all, flatten(item)...)
		}
		return all
	}
	v, _ := decodeRESP(reply)
	return strings.Join(flatten(v), " ")
}

// expect runs lines of the form "COMMAND => REPLY". A reply that ends in "..." is a prefix.
func (c *testClient) expect(t *testing.T, lines string) {
	t.Helper()
	for line := range strings.Lines(strings.TrimSpace(lines)) {
		command, want, _ := strings.Cut(strings.TrimSpace(line), " => ")
		got := c.call(command)
		if prefix, open := strings.CutSuffix(want, "..."); got != want && (!open || !strings.HasPrefix(got, prefix)) {
			t.Errorf("%s: got %q, want %q", command, got, want)
		}
	}
}

func TestConnectRedis(t *testing.T) {
	t.Parallel()
	u, admin := usersRedis(t)
	harmful := []string{"SELECT 0", "RESET", "reset", "AUTH default any", "HELLO 2 AUTH default any", "FLUSHALL", "flushdb async", "SWAPDB 0 15",
		"FUNCTION FLUSH", "function delete shop", "FCALL wipe 0", "SCRIPT FLUSH", "CONFIG SET maxmemory 1000000000", "ACL SETUSER other",
		"SET theirs 1", "MOVE theirs 1", "COPY theirs copy DB 0", "RENAME theirs gone", "SORT none STORE theirs", "DEL theirs",
		"GEOADD places 0 0 here", "GEORADIUS places 0 0 1 km STORE near STORE theirs", "SORT none STORE sorted STORE theirs"}

	u.unchanged(t, "commands", func(t *testing.T) {
		_, c := u.open(t)
		for _, command := range harmful {
			c.call(command)
			c.call("EVAL|redis.pcall('SELECT', 0) return redis.pcall(unpack(ARGV))|0|" + strings.ReplaceAll(command, " ", "|"))
			for _, step := range []string{"MULTI", command, "EXEC", "DISCARD"} {
				c.call(step)
			}
			c.send([]byte(command + "\r\n"))
		}
		c.expect(t, `
			FUNCTION|LOAD|REPLACE|#!lua name=shop => NOPERM...
			EVAL|return redis.call('DEL', 'theirs')|0 => ERR The user executing the script can't access...
			EVAL|return redis.call('PUBLISH', 'news', 1)|0 => ERR The user executing the script can't publish...
			SET left behind => OK`)
	})
	t.Run("another program writes during the run", func(t *testing.T) {
		server, c := u.open(t)
		c.call("SET late ours EX 10")
		must(runRedisCommand(admin, "SELECT", fmt.Sprint(server.driver.(*sharedRedisDriver).admin.number)))
		must(runRedisCommand(admin, "SET", "late", "theirs", "EX", "1000"))
		c.session.Pass(netsim.DefaultEpoch + int64(time.Hour))
		c.expect(t, "GET late => -1\nDEL late => 0\nDBSIZE => 0\nSET late ours => OK\nFLUSHDB => OK\nSET last 1 => OK")
		server.Close()
		if keys, value := scalars([]byte(must(runRedisCommand(admin, "KEYS", "*")))), must(queryRedis(admin, "GET", "late")).text; keys != "late" || value != "theirs" {
			t.Errorf("keys are %q and late is %q, want only the other program's key", keys, value)
		}
	})
	u.unchanged(t, "no database is empty", func(t *testing.T) {
		_, c := u.open(t)
		c.expect(t, "EXISTS theirs => 0\nSET theirs 1 => OK\nKEYS * => theirs\nFLUSHALL => OK")
	})

	must(runRedisCommand(admin, "CONFIG", "SET", "maxmemory", "1gb", "maxmemory-policy", "allkeys-lru"))
	u.wantUnsafe(t, "maxmemory-policy allkeys-lru")
	must(runRedisCommand(admin, "CONFIG", "SET", "maxmemory", "0"))
	must(runRedisCommand(admin, "ACL", "SETUSER", "app", "on", ">secret", "~*", "+@all", "-acl"))
	u.address = "app:secret@" + u.address
	u.wantUnsafe(t, "ACL SETUSER")
}

func TestRedisPassword(t *testing.T) {
	u, admin := usersRedis(t)
	must(runRedisCommand(admin, "CONFIG", "SET", "requirepass", "p#w"))
	_, err := Connect(t.Context(), Redis, u.address)
	wantIn(t, fmt.Sprint(err), "redis://:PASSWORD@"+u.address)
	u.address = "redis://:p%23w@" + u.address
	u.open(t)
}

func TestRedisRestrictions(t *testing.T) {
	u, _ := usersRedis(t)
	server, c := u.open(t)
	for _, step := range []struct{ command, want string }{
		{"FLUSHDB", "{[] false}"}, // the link's own scripts do not count
		{"GET", "{[] false}"},
		{"config set maxmemory 0", "{[CONFIG SET] false}"},
		{"CONFIG SET maxmemory 0", "{[CONFIG SET] false}"},
		{"COPY a b", "{[CONFIG SET COPY] false}"},
		{"EVAL|return 1|0", "{[CONFIG SET COPY] true}"},
	} {
		c.call(step.command)
		if got := fmt.Sprint(server.Restrictions()); got != step.want {
			t.Errorf("after %s: got %s, want %s", step.command, got, step.want)
		}
	}
}

func TestRedisWithoutACLs(t *testing.T) {
	for version, safe := range map[string]bool{"5.0.14": false, "6.2.7": false, "": false, "7.0.15": true, "10.1.0": true} {
		if err := checkRedisSupported(map[string]string{"redis_version": version, "maxmemory": "0"}); errors.Is(err, ErrUnsafe) == safe {
			t.Errorf("version %q: got %v", version, err)
		}
	}
}

// onBothRedis runs a test with a client of a started server, and with one of the user's server.
func onBothRedis(t *testing.T, test func(t *testing.T, c *testClient)) {
	t.Run("started", func(t *testing.T) { test(t, connected(Redis, must(started(t, Redis).OpenSession(1)))) })
	t.Run("connected", func(t *testing.T) {
		u, _ := usersRedis(t)
		u.unchanged(t, "run", func(t *testing.T) {
			_, c := u.open(t)
			test(t, c)
		})
	})
}

// TestRedisCommands checks that a program sees neither the key prefix nor the replaced script cache.
func TestRedisCommands(t *testing.T) {
	const script = "return redis.call('INCR', KEYS[1])"
	hash := luaScriptCache{}.add(script)
	onBothRedis(t, func(t *testing.T, c *testClient) {
		c.expect(t, strings.NewReplacer("SOURCE", script, "HASH", hash).Replace(`
			SELECT 3 => OK
			mset a 1 b 2 => OK
			MGET a none b => 1 -1 2
			RENAME b c => OK
			KEYS c* => c
			SCAN 0 MATCH a* COUNT 1000 => 0 a
			DBSIZE => 2
			RPUSH list 2 1 => 2
			SORT list STORE sorted => 2
			BLPOP none sorted 1 => sorted 1
			LMPOP 2 none list LEFT => list 2
			ZADD z 1 m => 1
			ZUNIONSTORE union 2 z z WEIGHTS 1 2 => 1
			ZSCORE union m => 3
			XADD s 1-1 f v => 1-1
			XGROUP CREATE s g 0 => OK
			XREADGROUP GROUP g me COUNT 1 STREAMS s > => s 1-1 f v
			EVALSHA HASH 1 a => NOSCRIPT...
			SCRIPT|LOAD|SOURCE => HASH
			SCRIPT|LOAD|not lua => ERR Error compiling...
			SCRIPT EXISTS HASH other => 1 0
			EVALSHA HASH 1 a => 2
			EVAL|return {KEYS[1], ARGV[1]}|1|k|v => k v
			SCRIPT FLUSH => OK
			EVALSHA HASH 1 a => NOSCRIPT...
			GET => ERR wrong number...
			EVAL|return 1|9 => ERR Number of keys...
			FLUSHDB => OK
			SET only 1 => OK
			SCAN 0 COUNT 1000 => 0 only`))
		for subscribe, want := range map[string]string{"SUBSCRIBE news": "message news today", "PSUBSCRIBE n*": "pmessage n* news today"} {
			listener := connected(Redis, c.session)
			listener.call("HELLO 3")
			listener.call(subscribe)
			c.call("PUBLISH news today")
			if got := scalars(listener.link.Take().Data); got != want {
				t.Errorf("%s: got %q, want %q", subscribe, got, want)
			}
		}
	})
}

func TestRedisAbsoluteTimes(t *testing.T) {
	deadline := netsim.DefaultEpoch/1e9 + 3600
	times := strings.NewReplacer("NOW", fmt.Sprint(deadline-3600), "SECONDS", fmt.Sprint(deadline), "MILLIS", fmt.Sprint(deadline*1000))
	onBothRedis(t, func(t *testing.T, c *testClient) {
		c.expect(t, times.Replace(`
			TIME => NOW 0
			MSET c 1 d 1 e 1 f 1 g 1 past 1 => OK
			SET a 1 EXAT SECONDS => OK
			set b 1 nx get pxat MILLIS => -1
			EXPIREAT c SECONDS NX => 1
			PEXPIREAT d MILLIS => 1
			GETEX e EXAT SECONDS => 1
			EVAL|return redis.call('expireat', KEYS[1], redis.call('time')[1] + ARGV[#ARGV])|1|f|3600 => 1
			MULTI => OK
			GETEX g PXAT MILLIS => QUEUED
			EXPIRETIME g => QUEUED
			EXEC => 1 SECONDS
			SET EXAT EXAT => OK
			EXPIRETIME EXAT => -1
			SET bad 1 EXAT soon => ERR value is not an integer...
			SET bad 1 EXAT 0 => ERR invalid expire time...
			EXPIREAT past 1700000000 => 1
			EXPIRETIME past => -2`))
		keys := []string{"a", "b", "c", "d", "e", "f", "g"}
		for _, minutes := range []time.Duration{0, 20, 59} {
			c.session.Pass(netsim.DefaultEpoch + int64(minutes*time.Minute))
			for _, key := range keys {
				c.expect(t, times.Replace("EXPIRETIME "+key+" => SECONDS\nPEXPIRETIME "+key+" => MILLIS"))
			}
		}
		c.session.Pass(netsim.DefaultEpoch + int64(61*time.Minute))
		c.expect(t, "EXISTS "+strings.Join(keys, " ")+" => 0")
	})
}

// TestStartedRedis checks that a run may use all of a started server, and that the next run finds it empty.
func TestStartedRedis(t *testing.T) {
	server := started(t, Redis)
	for range 2 {
		s := must(server.OpenSession(1))
		c := connected(Redis, s)
		wantIn(t, c.call("FUNCTION|LOAD|#!lua name=shop\nredis.register_function('total', function() return 42 end)"), "shop")
		wantIn(t, c.call("EVAL|#!lua flags=no-writes\nreturn redis.call('TIME')[1]|0"), fmt.Sprint(netsim.DefaultEpoch/1e9))
		c.expect(t, `
			FCALL total 0 => 42
			EVAL|return redis.call('INCR', 'undeclared')|0 => 1
			COPY undeclared copy DB 1 => 1
			CONFIG SET notify-keyspace-events Ex => OK`)
		deadline := fmt.Sprint(netsim.DefaultEpoch/1e6 + 3600_000)
		c.send(encodeRedisCommand([]string{"RESTORE", "restored", deadline, c.call("DUMP undeclared"), "ABSTTL"}))
		c.expect(t, "PEXPIRETIME restored => "+deadline)
		s.Close()
	}
}

func TestPersistentKeys(t *testing.T) {
	onBothRedis(t, func(t *testing.T, c *testClient) {
		c.call("INCR kept")
		c.call("SET expiring 1 EX 100")
		if keys := must(c.session.(*runSession).database.(*redisDatabase).persistentKeys()); fmt.Sprint(keys) != "[kept]" {
			t.Errorf("got the keys %q, want only kept", keys)
		}
	})
}
