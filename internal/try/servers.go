package try

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"sync"

	"github.com/sequitur-kv/sequitur/internal/base/words"
	"github.com/sequitur-kv/sequitur/internal/try/needs"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/program"
	"github.com/sequitur-kv/sequitur/netsim/program/outside"
	"github.com/sequitur-kv/sequitur/netsim/program/servers"
)

// server is a server that the tested program depends on, such as a database. It is either simulated, or a real server
// that runs outside the simulation.
type server struct {
	kind    string
	name    string // its machine is NAME1
	address string // address of an existing real server; "" to start one
	mode    serverMode
	ports   []int // ports that are forwarded to it

	real      *outside.Server
	simulated *program.Program
	schema    []needs.SQLScript // initializes each run's database; empty but not nil if the program does that
}

// serverMode selects whether a server is real or simulated.
type serverMode int

const (
	realOrSimulated serverMode = iota // real if it is installed, and otherwise simulated
	realOnly
	simulatedOnly
)

func (s *server) boot(b netsim.Boot[program.Message]) netsim.Node[program.Message] {
	if s.real != nil {
		return s.real.Boot(b)
	}
	return s.simulated.Boot(b)
}

// defaultPort returns the default port for a kind of server, or 0 if try cannot provide that kind.
func defaultPort(kind string) int {
	if inside, ok := servers.Lookup(kind); ok {
		return inside.Port
	}
	return outside.Kind(kind).Port()
}

// realKinds maps the names that --real accepts, such as postgres, to the kinds of server that run outside the
// simulation.
var realKinds = map[string]outside.Kind{
	"postgres": outside.Postgres, "postgresql": outside.Postgres, "pg": outside.Postgres,
	"mysql": outside.MySQL, "mariadb": outside.MySQL, "redis": outside.Redis, "valkey": outside.Redis,
}

// parseRealFlag parses a value of --real, which is KIND, NAME=HOST:PORT, or a URL with or without NAME=.
func parseRealFlag(text string) (*server, error) {
	name, address, named := strings.Cut(text, "=")
	if strings.Contains(name, ":") {
		name, address, named = "", text, true
	}
	kind := realKinds[strings.ToLower(name)]
	if u, err := url.Parse(address); strings.Contains(address, "://") {
		if err != nil || u.User == nil && strings.Contains(u.Path+u.Fragment, "@") { // the password contains an unescaped / or #
			return nil, invalidURLError(address)
		}
		kind, address = realKinds[u.Scheme], string(realKinds[u.Scheme])+address[len(u.Scheme):]
	}
	for _, k := range outside.Kinds() {
		if kind == "" && strings.HasSuffix(address, fmt.Sprint(":", k.Port())) {
			kind = k
		}
	}
	if kind == "" || named && address == "" {
		return nil, fmt.Errorf("--real %s: want postgres, mysql or redis to start a server; for a running server, use postgres=HOST:PORT or postgres://USER:PASSWORD@HOST:PORT", text)
	}
	if name == "" || !named {
		name = string(kind)
	}
	return &server{kind: string(kind), name: name, address: address, mode: realOnly}, nil
}

// invalidURLError returns the error for a URL in --real. It does not quote the URL, because a password in a malformed
// URL cannot be found and masked.
func invalidURLError(address string) error {
	scheme, _, _ := strings.Cut(address, "://")
	if realKinds[scheme] == "" {
		scheme = string(outside.Postgres)
	}
	return fmt.Errorf("--real: invalid URL; use the form %s://USER:PASSWORD@HOST:PORT, "+
		"and percent-encode special characters in the password (%%23 for #, %%2F for /, %%3F for ?, %%25 for %%)", scheme)
}

// A serverSet holds the servers of one deployment or of "try test", at most one of each kind.
type serverSet struct {
	all         []*server
	schema      []needs.SQLScript // from --schema
	schemaError string            // describes an SQL script that a server rejected
}

// parseServerFlags parses --schema, --real, and the servers among the values of --with. It starts no server.
func (c console) parseServerFlags(schemas, realFlags, withFlags []string) (set serverSet, err error) {
	if set.schema, err = needs.ReadSchema(schemas...); err != nil {
		return serverSet{}, fmt.Errorf("--schema: %s", strings.TrimPrefix(err.Error(), "needs: "))
	}
	for _, script := range set.schema {
		c.secrets.AddSQL(script.Path, script.SQL)
	}
	for _, text := range realFlags {
		s, err := parseRealFlag(text)
		if err != nil {
			return serverSet{}, err
		}
		set.all = append(set.all, s)
	}
	for _, text := range withFlags {
		if inside, ok := servers.Lookup(text); ok {
			set.all = append(set.all, &server{kind: inside.Name, name: inside.Name, mode: simulatedOnly})
		}
	}
	for i, s := range set.all {
		if slices.ContainsFunc(set.all[:i], func(other *server) bool { return other.kind == s.kind }) {
			return serverSet{}, fmt.Errorf("the flags --real and --with specify more than one %s server; only one server of each kind is supported", s.kind)
		}
		s.ports = []int{defaultPort(s.kind)}
	}
	return set, nil
}

// selectServers returns new servers, which are not running yet, for the flags and for the program's required clients.
// Optional servers are added when the program dials them.
func selectServers(flags *serverSet, clients []needs.Server, machines []*machineGroup) *serverSet {
	set := &serverSet{schema: flags.schema}
	for _, s := range flags.all {
		set.all = append(set.all, &server{kind: s.kind, name: s.name, address: s.address, mode: s.mode, ports: []int{defaultPort(s.kind)}})
	}
	for _, needed := range clients {
		if !needed.Optional && realKinds[string(needed.Kind)] != "" || set.has(needed.Kind) {
			set.add(needed, machines)
		}
	}
	return set
}

// has reports whether one of the servers is of one of the given kinds.
func (set *serverSet) has(kinds ...needs.ServerKind) bool {
	return slices.ContainsFunc(set.all, func(s *server) bool { return slices.Contains(kinds, needs.ServerKind(s.kind)) })
}

// hasReal reports whether one of the servers runs outside the simulation.
func (set *serverSet) hasReal() bool {
	return slices.ContainsFunc(set.all, func(s *server) bool { return s.real != nil })
}

// add returns the server of the kind that the program needs, adding one if there is none yet. It
// returns nil if try cannot provide that kind.
func (set *serverSet) add(needed needs.Server, machines []*machineGroup) *server {
	kind := string(needed.Kind)
	if defaultPort(kind) == 0 {
		return nil
	}
	i := slices.IndexFunc(set.all, func(s *server) bool { return s.kind == kind })
	if i < 0 {
		if slices.ContainsFunc(machines, func(m *machineGroup) bool { return m.name == kind }) {
			return nil // a program from --with replaces this server
		}
		i, set.all = len(set.all), append(set.all, &server{kind: kind, name: kind, ports: []int{defaultPort(kind)}})
	}
	set.all[i].ports = append(set.all[i].ports, needed.Ports...)
	return set.all[i]
}

// startServer is a variable so that tests can hide an installed server.
var startServer = outside.Start

// startReal concurrently starts or connects to the real servers that are not running yet. If one is not
// installed, deployment.startServers may substitute a simulated one.
func (set *serverSet) startReal(ctx context.Context) error {
	var all sync.WaitGroup
	errs := make([]error, len(set.all))
	for i, s := range set.all {
		if s.real != nil || s.simulated != nil || s.mode == simulatedOnly || outside.Kind(s.kind).Port() == 0 {
			continue
		}
		all.Go(func() {
			var err error
			if s.address != "" {
				s.real, err = outside.Connect(ctx, outside.Kind(s.kind), s.address)
			} else {
				s.real, err = startServer(ctx, outside.Kind(s.kind))
			}
			_, replaced := servers.Lookup(s.kind)
			switch missing := errors.Is(err, outside.ErrNotInstalled); {
			case missing && (!replaced || s.mode == realOnly):
				errs[i] = fmt.Errorf("the service needs %s, but %w\nInstall it (Debian: apt-get install %s), or use a running server: --real %[1]s://USER:PASSWORD@localhost:%[4]d",
					s.kind, err, map[string]string{"postgres": "postgresql", "mysql": "mariadb-server", "redis": "redis-server"}[s.kind], defaultPort(s.kind))
			case errors.Is(err, outside.ErrUnsafe):
				errs[i] = fmt.Errorf("cannot use the %s server %s: %w\nTo start a temporary server instead, pass --real %[1]s", s.kind, s.address, err)
			case !missing && err != nil:
				errs[i] = fmt.Errorf("%s: %w", strings.TrimSpace(s.kind+" "+s.address), err)
			}
		})
	}
	all.Wait()
	return errors.Join(errs...)
}

// loadSchema arranges for every simulation run to start with the tables that scripts create on the database server s.
// If a script fails, the error is recorded in set.schemaError and the other scripts still apply.
func (set *serverSet) loadSchema(ctx context.Context, s *server, scripts []needs.SQLScript) error {
	s.schema, set.schemaError = scripts, ""
	texts := make([]string, len(scripts))
	for i, script := range scripts {
		texts[i] = script.SQL
	}
	if s.real == nil {
		s.simulated.Args, s.simulated.Files = []string{"schema.sql"}, map[string]string{"schema.sql": strings.Join(texts, "\n")}
		return nil
	}
	err := s.real.Load(ctx, texts...)
	if failed, ok := errors.AsType[*outside.ScriptError](err); ok && failed.Index >= 0 {
		set.schemaError = fmt.Sprintf("%s fails in %s: %v; --schema PATH selects other files, and --real another server", scripts[failed.Index].Path, s.real.Version, failed.Err)
		return nil
	}
	return err
}

// schemaScripts returns the SQL scripts that can create the tables for s.
func (set *serverSet) schemaScripts(s *server, required *needs.Requirements) []needs.SQLScript {
	if len(set.schema) > 0 && (s.kind == string(outside.Postgres) || s.kind == string(outside.MySQL)) {
		return set.schema
	}
	return required.Schema[needs.ServerKind(s.kind)]
}

// describe returns a description of each server.
func (set *serverSet) describe() (lines []string) {
	for _, s := range set.all {
		inside, _ := servers.Lookup(s.kind)
		text := inside.Is + " in the simulation; a crash keeps " + inside.Keeps
		if s.real != nil {
			text = "a real " + s.real.Version + ", with a new database for each run"
		}
		if s.real != nil && s.address != "" && s.kind == string(outside.Redis) {
			text = "a real " + s.real.Version + ", with a new key prefix and a restricted ACL user for each run"
		}
		if len(s.schema) > 0 {
			text += "; tables from " + s.schema[0].Path
		}
		if len(s.schema) > 1 {
			text += fmt.Sprintf(" and %d more", len(s.schema)-1)
		}
		lines = append(lines, s.name+"1: "+text)
	}
	return lines
}

// redisWarnings returns a warning if a failure may be caused by the restricted account that try uses on the
// user's own Redis server.
func (set *serverSet) redisWarnings() (warnings []string) {
	for _, s := range set.all {
		if s.real == nil {
			continue
		}
		met := s.real.Restrictions()
		var causes []string
		if len(met.Denied) > 0 {
			causes = append(causes, "Redis rejected "+words.List(met.Denied)+" with NOPERM")
		}
		if met.Scripts {
			causes = append(causes, "the service sent a Lua script, which sees try's key prefix and can use only the keys in KEYS")
		}
		if len(causes) > 0 {
			warnings = append(warnings, "try's restricted account on your Redis may be the cause: "+strings.Join(causes, ", and ")+
				"; --real redis starts a temporary server without these restrictions")
		}
	}
	return warnings
}

// closeIf removes the servers for which selected returns true. It stops those that try started, and deletes try's
// data from those that were already running.
func (set *serverSet) closeIf(selected func(s *server) bool) {
	set.all = slices.DeleteFunc(set.all, func(s *server) bool {
		if selected(s) && s.real != nil {
			s.real.Close()
		}
		return selected(s)
	})
}

// close closes all servers. It may be called more than once.
func (set *serverSet) close() { set.closeIf(func(*server) bool { return true }) }
