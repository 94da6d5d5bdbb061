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

// parseServerFlags parses --schema, --real, and the servers among the values of --with.
func (t *serviceCommand) parseServerFlags() (err error) {
	if t.schema, err = needs.ReadSchema(t.schemas...); err != nil {
		return fmt.Errorf("--schema: %s", strings.TrimPrefix(err.Error(), "needs: "))
	}
	for _, script := range t.schema {
		t.secrets.AddSQL(script.Path, script.SQL)
	}
	for _, text := range t.realFlags {
		s, err := parseRealFlag(text)
		if err != nil {
			return err
		}
		t.servers = append(t.servers, s)
	}
	for _, text := range t.withFlags {
		if inside, ok := servers.Lookup(text); ok {
			t.servers = append(t.servers, &server{kind: inside.Name, name: inside.Name, mode: simulatedOnly})
		}
	}
	for i, s := range t.servers {
		if slices.ContainsFunc(t.servers[:i], func(other *server) bool { return other.kind == s.kind }) {
			return fmt.Errorf("the flags --real and --with specify more than one %s server; only one server of each kind is supported", s.kind)
		}
		s.ports = []int{defaultPort(s.kind)}
	}
	return nil
}

// selectServers replaces t.servers with new servers, which are not running yet, for the flags and for the program's
// required clients. Optional servers are added when the program dials them.
func (t *serviceCommand) selectServers() {
	before := t.servers
	t.servers = nil
	for _, s := range before {
		if s.mode != realOrSimulated { // from a flag
			t.servers = append(t.servers, &server{kind: s.kind, name: s.name, address: s.address, mode: s.mode, ports: []int{defaultPort(s.kind)}})
		}
	}
	for _, needed := range t.needs.Servers {
		if !needed.Optional && realKinds[string(needed.Kind)] != "" || t.hasServer(needed.Kind) {
			t.addServer(needed)
		}
	}
}

// addServer returns the server of the kind that the program needs, adding one to t.servers if there is none yet. It
// returns nil if try cannot provide that kind.
func (t *serviceCommand) addServer(needed needs.Server) *server {
	kind := string(needed.Kind)
	if defaultPort(kind) == 0 {
		return nil
	}
	i := slices.IndexFunc(t.servers, func(s *server) bool { return s.kind == kind })
	if i < 0 {
		if slices.ContainsFunc(t.machines, func(m *machineGroup) bool { return m.name == kind }) {
			return nil // a program from --with replaces this server
		}
		i, t.servers = len(t.servers), append(t.servers, &server{kind: kind, name: kind, ports: []int{defaultPort(kind)}})
	}
	t.servers[i].ports = append(t.servers[i].ports, needed.Ports...)
	return t.servers[i]
}

// startServer is a variable so that tests can hide an installed server.
var startServer = outside.Start

// startRealServers concurrently starts or connects to the real servers that are not running yet. If one is not
// installed, startServers may substitute a simulated one.
func (t *serviceCommand) startRealServers(ctx context.Context) error {
	var all sync.WaitGroup
	errs := make([]error, len(t.servers))
	for i, s := range t.servers {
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

// startServers starts all servers, creates their tables, and forwards the programs' connections to them.
func (t *serviceCommand) startServers(ctx context.Context) error {
	if err := t.startRealServers(ctx); err != nil {
		return err
	}
	forward := map[int]string{}
	if len(t.needs.Servers) > 0 {
		forward[0] = "" // resolve all host names, to learn which ports the program dials
	}
	for _, s := range t.servers {
		if inside, _ := servers.Lookup(s.kind); s.real == nil && s.simulated == nil {
			step := t.startProgress("compiling " + inside.Is)
			var err error
			s.simulated, err = inside.Build(ctx)
			if step.end(); err != nil {
				return err
			}
			s.simulated.Restart = netsim.Second
		}
		for _, port := range s.ports {
			if forward[port] == "" || port == defaultPort(s.kind) {
				forward[port] = fmt.Sprintf("%s1:%d", s.name, defaultPort(s.kind))
			}
		}
	}
	for _, m := range t.machines {
		m.program.Forward = forward
	}
	// Load the tables into each database, unless the program creates them itself.
	migrates := t.needs.Migrates || t.hasMigrateCommand()
	for _, s := range t.servers {
		if scripts := t.schemaScripts(s); len(scripts) > 0 && s.schema == nil && (!migrates || s.real == nil || len(t.schema) > 0) {
			if err := t.loadSchema(ctx, s, scripts); err != nil {
				return err
			}
		}
	}
	return nil
}

// loadSchema arranges for every simulation run to start with the tables that scripts create on the database server s.
// If a script fails, the error is recorded in t.schemaError and the other scripts still apply.
func (t *serviceCommand) loadSchema(ctx context.Context, s *server, scripts []needs.SQLScript) error {
	s.schema, t.schemaError = scripts, ""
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
		t.schemaError = fmt.Sprintf("%s fails in %s: %v; --schema PATH selects other files, and --real another server", scripts[failed.Index].Path, s.real.Version, failed.Err)
		return nil
	}
	return err
}

// schemaScripts returns the SQL scripts that can create the tables for s.
func (t *serviceCommand) schemaScripts(s *server) []needs.SQLScript {
	if len(t.schema) > 0 && (s.kind == string(outside.Postgres) || s.kind == string(outside.MySQL)) {
		return t.schema
	}
	return t.needs.Schema[needs.ServerKind(s.kind)]
}

// printServers prints a description of each server.
func (t *serviceCommand) printServers() {
	for _, s := range t.servers {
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
		t.report.Servers = append(t.report.Servers, s.name+"1: "+text)
		t.printLine("server", "%s1: %s", s.name, text)
	}
	if t.schemaError != "" {
		t.warn(t.schemaError)
	}
}

// warnOfRedisRestrictions adds a warning if a failure may be caused by the restricted account that try uses on the
// user's own Redis server.
func (t *serviceCommand) warnOfRedisRestrictions() {
	for _, s := range t.servers {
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
			t.warn("try's restricted account on your Redis may be the cause: " + strings.Join(causes, ", and ") +
				"; --real redis starts a temporary server without these restrictions")
		}
	}
}

// closeServers removes the servers for which selected returns true. It stops those that try started, and deletes try's
// data from those that were already running.
func (t *serviceCommand) closeServers(selected func(s *server) bool) {
	t.servers = slices.DeleteFunc(t.servers, func(s *server) bool {
		if selected(s) && s.real != nil {
			s.real.Close()
		}
		return selected(s)
	})
}
