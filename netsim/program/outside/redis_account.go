//go:build !js && !wasip1

package outside

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
)

// sharedRedisDriver is the driver for an existing Redis server (see Connect), which may hold other data. An ACL cannot
// restrict a user to one database, and other programs may write to any database at any time. So each run gets a random
// prefix for its keys and channels, and an ACL user that can reach only that prefix. The server enforces this, also in
// scripts and transactions.
type sharedRedisDriver struct {
	admin    redisEndpoint
	commands redisCommandTable

	mutex        sync.Mutex
	restrictions Restrictions
}

// redisCategories are the ACL rules that allow the commands of the Redis data types. All of these commands act only on
// the keys that they name. GEORADIUS is excluded because the ACL checks only the first of several STORE options.
const redisCategories = `+@string +@hash +@list +@set +@sortedset +@stream +@bitmap +@hyperloglog +@geo +@transaction
	-@admin -@dangerous -georadius -georadiusbymember`

// redisAllowed lists the commands that a run may use in addition to those in redisCategories, if the server has them.
const redisAllowed = `del unlink exists type touch rename renamenx dump keys scan sort sort_ro object memory|usage
	expire pexpire expireat pexpireat expiretime pexpiretime ttl pttl persist
	publish subscribe unsubscribe psubscribe punsubscribe spublish ssubscribe sunsubscribe
	eval eval_ro ping echo time info command wait
	client|id client|info client|getname client|setname client|setinfo client|tracking client|caching`

func connectRedis(ctx context.Context, address string) (*Server, error) {
	u, err := parseAddress(address, Redis)
	if err != nil {
		return nil, err
	}
	r := &sharedRedisDriver{admin: redisEndpoint{network: "tcp", address: u.Host}}
	if password, given := u.User.Password(); given {
		r.admin.login = slices.DeleteFunc([]string{u.User.Username(), password}, func(s string) bool { return s == "" })
	}
	c, err := r.admin.dial(ctx)
	if err != nil && strings.HasPrefix(err.Error(), "NOAUTH") {
		return nil, fmt.Errorf("the server requires a password (%w); pass it as redis://:PASSWORD@%s, with an ACL user before the colon if there is one", err, u.Host)
	}
	if err != nil {
		return nil, err
	}
	defer c.Close()
	info, err := redisInfo(c)
	if err == nil {
		err = checkRedisSupported(info)
	}
	if err == nil {
		r.commands, err = readCommandTable(c)
	}
	if err != nil {
		return nil, err
	}
	for number := 15; number > 0 && r.admin.number == 0; number-- { // listing the keys of a run is fastest in an empty database
		if _, err := runRedisCommand(c, "SELECT", strconv.Itoa(number)); err == nil && info[fmt.Sprint("db", number)] == "" {
			r.admin.number = number
		}
	}
	trial, err := r.openDatabase(ctx, nil)
	if err != nil {
		return nil, err
	}
	trial.close(ctx)
	return &Server{Version: "Redis " + info["redis_version"], Shared: true, driver: r}, nil
}

// checkRedisSupported returns an error if the INFO fields describe a server on which an ACL user cannot keep a run away
// from existing data.
func checkRedisSupported(info map[string]string) error {
	version, policy := info["redis_version"], info["maxmemory_policy"]
	first, _, _ := strings.Cut(version, ".")
	switch major, _ := strconv.Atoi(first); {
	case major < 7:
		return fmt.Errorf("%w: isolating a simulated run requires the ACLs of Redis 7 or later, but the server has version %q; upgrade it", ErrUnsafe, version)
	case info["maxmemory"] != "0" && policy != "noeviction":
		return fmt.Errorf("%w: with maxmemory-policy %s, the writes of a simulated run could evict other keys; use a server with the policy noeviction", ErrUnsafe, policy)
	case info["cluster_enabled"] == "1":
		return errors.New("the Redis server is in cluster mode, which is not supported; use a standalone server")
	}
	return nil
}

func (r *sharedRedisDriver) loadSchema(_ context.Context, scripts []string) error {
	return rejectSQLScripts(scripts)
}

func (r *sharedRedisDriver) close() {}

// recordScriptUseAndACLDenials notes, for Server.Restrictions, whether a program's command was a script or was denied
// by the ACL.
func (r *sharedRedisDriver) recordScriptUseAndACLDenials(words []string, reply []byte) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	name := words[0]
	r.restrictions.Scripts = r.restrictions.Scripts || strings.HasPrefix(name, "EVAL")
	if !bytes.HasPrefix(reply, []byte("-NOPERM")) {
		return
	}
	if len(words) > 1 {
		if _, ok := r.commands[strings.ToLower(name+"|"+words[1])]; ok {
			name += " " + strings.ToUpper(words[1])
		}
	}
	if !slices.Contains(r.restrictions.Denied, name) {
		r.restrictions.Denied = append(r.restrictions.Denied, name)
	}
}

func (r *sharedRedisDriver) openDatabase(ctx context.Context, s *runSession) (perRunDatabase, error) {
	control, err := r.admin.dial(ctx)
	if err != nil {
		return nil, err
	}
	a := &redisAccount{server: r, name: newRandomName(), password: rand.Text()}
	d := &redisDatabase{session: s, endpoint: r.admin, control: control, account: a, scripts: luaScriptCache{}, release: a.remove}
	if err = a.create(control); err == nil {
		err = a.verifyIsolation(ctx)
	}
	if err != nil {
		d.close(ctx)
		return nil, err
	}
	return d, nil
}

// redisAccount is the ACL user of one run.
type redisAccount struct {
	server         *sharedRedisDriver
	name, password string
}

func (a *redisAccount) keyPrefix() string { return a.name + ":" }

func (a *redisAccount) create(admin net.Conn) error {
	words := []string{"ACL", "SETUSER", a.name, "reset", "resetchannels", "on", ">" + a.password, "~" + a.keyPrefix() + "*", "&" + a.keyPrefix() + "*"}
	words = append(words, strings.Fields(redisCategories)...)
	for name := range strings.FieldsSeq(redisAllowed) {
		if _, ok := a.server.commands[name]; ok {
			words = append(words, "+"+name)
		}
	}
	if _, err := runRedisCommand(admin, words...); err != nil {
		reason, _, _ := strings.Cut(err.Error(), ", with args") // the quoted arguments include the password
		return fmt.Errorf("%w: ACL SETUSER cannot create a restricted user (%s); use an account with permission for ACL commands", ErrUnsafe, reason)
	}
	return nil
}

// verifyIsolation checks that the server enforces the account's ACL rules, both for keys and for commands. It uses only
// commands that change nothing.
func (a *redisAccount) verifyIsolation(ctx context.Context) error {
	c, err := a.dial(ctx)
	if err != nil {
		return err
	}
	defer c.Close()
	for _, words := range [][]string{{"EXISTS", newRandomName()}, {"DBSIZE"}} {
		if _, err := runRedisCommand(c, words...); err == nil || !strings.HasPrefix(err.Error(), "NOPERM") {
			return fmt.Errorf("%w: the Redis server did not deny the command %s to a user whose ACL forbids it; use Redis or Valkey without a proxy", ErrUnsafe, words[0])
		}
	}
	return nil
}

// dial returns a connection that is logged in as the run's ACL user. It selects the database as the administrator
// first, because the ACL user is not allowed to run SELECT.
func (a *redisAccount) dial(ctx context.Context) (net.Conn, error) {
	c, err := a.server.admin.dial(ctx)
	if err != nil {
		return nil, err
	}
	if _, err := runRedisCommand(c, "AUTH", a.name, a.password); err != nil {
		_ = c.Close()
		return nil, err
	}
	return c, nil
}

// remove deletes the account, which closes its connections, and then the keys with its prefix. It uses a new
// connection, because the run may have ended with a broken one.
func (a *redisAccount) remove(ctx context.Context) {
	ctx, cancel := uncancelableContext(ctx)
	defer cancel()
	c, err := a.server.admin.dial(ctx)
	if err != nil {
		return
	}
	defer c.Close()
	_, _ = runRedisCommand(c, "ACL", "DELUSER", a.name) // the keys are removed either way
	for cursor := "0"; ; {
		page, err := queryRedis(c, "SCAN", cursor, "MATCH", a.keyPrefix()+"*", "COUNT", "1000")
		words := []string{"UNLINK"}
		for _, key := range page.item(1).items {
			words = append(words, key.text)
		}
		if len(words) > 1 {
			_, err = runRedisCommand(c, words...)
		}
		if cursor = page.item(0).text; cursor == "0" || err != nil {
			return
		}
	}
}
