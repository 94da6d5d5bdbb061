package main

import (
	"cmp"
	"net"
	"net/netip"
	"strings"

	"github.com/sequitur-kv/sequitur/httpnode"
	"github.com/sequitur-kv/sequitur/internal/version"
)

// options holds the values of all settings of a node.
type options struct {
	httpnode.Config
	storage storage

	inMemory                          bool
	debugAddress, logFormat, logLevel string
	securityDir, openPaths            string
}

// settingGroup is a section of kvnode --help.
type settingGroup struct {
	title    string
	settings []setting
}

// settings returns all settings of a node.
func (o *options) settings() (all []setting) {
	for _, group := range o.settingGroups() {
		all = append(all, group.settings...)
	}
	return all
}

// settingGroups returns the table of a node's settings, by topic. To add a setting, add a row with its flag, the field
// that it fills, and its help text, in which a word in backquotes names the value. The environment variable is the flag
// in upper case. The field is a *string, *[]string, *bool, *int (at least 1), *time.Duration or size(&bytes); any other
// type needs a case in parse.
func (o *options) settingGroups() []settingGroup {
	return []settingGroup{
		{"Cluster", []setting{
			{socketAddress, &o.Machine.Address, "own host:port as peers reach it"},
			{listenAddress, &o.ListenAddress, "where to listen, host:port or a host alone (default every interface; for an address of the loopback, the loopback)"},
			{viewFlag, &o.Machine.View, "comma-separated addresses of the first members, own included; for a new node, of members (default just this node)"},
			{"shard-count", &o.Machine.ShardCount, "number of shards to begin with (default: join an existing store without a shard; if there is none, one)"},
		}},
		{"Storage", []setting{
			{dataDir, &o.storage.dir, "directory of what the node must not lose, its own (default sequitur-data/HOST-PORT)"},
			{inMemory, &o.inMemory, "keep nothing on disk: a restart is a loss of memory, after which the node copies from others"},
			{"replace-corrupt", &o.storage.setAside, "set damaged data aside, within the data directory, and return without memory"},
			{"min-free", size(&o.storage.minFree), "free bytes of the disk below which the node reads only (default 256 MiB, or 5 % of the disk if that is less)"},
			{"keep-deletions", &o.Machine.KeepTombstones, "remember for ever what was deleted, in all of the store, so that an older backup does not bring it back"},
		}},
		{"Limits", []setting{
			{"max-memory", size(&o.MaxMemory), "bytes that the process may take; before it does it refuses values, and still reads and deletes (default the limit of its container)"},
			{"max-key-length", size(&o.MaxKeyLength), "longest key in bytes, after URL-decoding (default 1024, at most 8 KiB)"},
			{"max-value-size", size(&o.MaxValueSize), "largest value in bytes of JSON text (default 1 MiB, at most 32 MiB)"},
			{"repeat-window", &o.Machine.RepeatWindow, "how long the Idempotency-Key of a write is remembered; the same on all nodes (default 5m, at least 1m)"},
		}},
		{"TLS and authentication", []setting{
			{doorsFlag, &o.securityDir, "directory of all that closes the store, as kvnode doors makes it; --cluster-secret-file, --tls-* and --clients name its files one by one (default the store is open)"},
			{"cluster-secret-file", &o.Doors.SecretFile, "file with the secret by which nodes know each other; CLUSTER_SECRET holds the secret itself"},
			{tlsCert, &o.Doors.CertFile, "file with the certificate of the node, PEM: clients speak TLS"},
			{"tls-key", &o.Doors.KeyFile, "file with the key of --tls-cert, PEM"},
			{tlsCA, &o.Doors.CAFile, "file with the authority of the certificates of all nodes and of nobody else, PEM; without a secret, nodes know each other by them"},
			{"tls-optional", &o.Doors.PlainToo, "take clients without TLS, too, until all of them speak it"},
			{"clients", &o.Doors.ClientsFile, "file of who may read, write, administer and observe; kvnode client makes its lines"},
			{"audit-log", &o.Doors.AuditFile, "file that gets a line for each change of the view or of shards, and each backup: which client, what, how it ended (default the log)"},
			{"open-paths", &o.openPaths, "which of /healthz, /readyz, /startupz and /metrics need no secret of a client, or none (default the first three)"},
		}},
		{"Logging and debugging", []setting{
			{logFormat, &o.logFormat, "text or json (default text on a terminal, else json)"},
			{logLevel, &o.logLevel, "debug, info, warn or error (default info; warn with --local)"},
			{debugAddress, &o.debugAddress, "serve profiles (pprof) on this address, host:port (default off; keep it on 127.0.0.1)"},
			{"no-page", &o.NoPage, "show nothing to a browser that opens the address of the node"},
		}},
		{"Recording", []setting{
			{"record", &o.Recording.Dir, "write all that happens to the node into files of this directory, for simulate replay-node"},
			{"record-size", size(&o.Recording.MaxBytes), "bytes that the recordings of a node may take, half of them one (default 1 GiB)"},
			{"record-hidden", &o.Recording.HideValues, "record of values how long they are, and nothing else"},
			{recordAgain, &o.Recording.Again, "start again when a recording is full, for the next one, once all other nodes are up"},
		}},
		{"Graceful shutdown", []setting{
			{"stop-after", &o.Stop.After, "when the node is asked to stop: serve on for so long, though not ready, for load balancers that learn of it late (default 0s)"},
			{"stop-within", &o.Stop.Within, "after --stop-after: end after so long at the latest; until then finish requests, and give others what only this node has (default 8s)"},
		}},
	}
}

// Names of the flags that are also used outside the table.
const (
	socketAddress = "socket-address"
	listenAddress = "listen-address"
	viewFlag      = "view"
	dataDir       = "data-dir"
	inMemory      = "in-memory"
	logFormat     = "log-format"
	logLevel      = "log-level"
	debugAddress  = "debug-address"
	recordAgain   = "record-again"
	doorsFlag     = "doors"
	tlsCert       = "tls-cert"
	tlsCA         = "tls-ca"
)

// defaultAddress is the address of a node started without SOCKET_ADDRESS.
const defaultAddress = "localhost:8085"

// options reads all settings, and fills in the defaults that do not depend on the node's address.
func (s settingSource) options() (*options, error) {
	o := new(options)
	if err := s.fill(o.settings()); err != nil {
		return nil, err
	}
	if o.Recording.Again && o.Recording.Dir == "" {
		return nil, usagef("--record-again is given without --record, which says where to")
	}
	o.Recording.Program = version.Text()
	o.MaxMemory = cmp.Or(o.MaxMemory, memoryLimit())
	o.storage.maxMemory = o.MaxMemory
	return o, s.completeSecurity(o)
}

// completeAddresses sets and validates the address and the listen address of a single node.
func (s settingSource) completeAddresses(o *options) (err error) {
	if o.Machine.Address == "" && len(o.Machine.View) > 0 {
		return usagef("VIEW is given without SOCKET_ADDRESS; say which of the addresses is this node")
	}
	o.Machine.Address = cmp.Or(o.Machine.Address, defaultAddress)
	if o.ListenAddress, err = s.listen(o.Machine.Address); err != nil {
		return err
	}
	if err := o.Check(); err != nil {
		return usageError{err}
	}
	return nil
}

// listen returns the listen address for a node with the given address. A host without a port takes the port of
// address, so that a container image can set the host without knowing the port. Such a host is ignored if address has
// a loopback IP address, which already determines where to listen.
func (s settingSource) listen(address string) (string, error) {
	text, _ := s.text(listenAddress)
	if _, _, err := net.SplitHostPort(text); err == nil {
		return text, nil
	}
	host := strings.TrimSuffix(strings.TrimPrefix(text, "["), "]")
	if _, err := netip.ParseAddr(host); err != nil && strings.Contains(host, ":") {
		return "", s.invalidValue(listenAddress, "host:port is expected, or a host alone")
	}
	_, port, err := net.SplitHostPort(address)
	if err != nil || host == "" || httpnode.OnLoopback(address) {
		return httpnode.DefaultListenAddress(address), nil
	}
	return net.JoinHostPort(host, port), nil
}
