package main

import (
	"cmp"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/sequitur-kv/sequitur/httpnode"
	"github.com/sequitur-kv/sequitur/internal/version"
)

// nodeOptions holds the values of all settings of a node.
type nodeOptions struct {
	httpnode.Config
	storage storageOptions

	inMemory                          bool
	debugAddress, logFormat, logLevel string
	securityDir, openPaths            string
	openNetworks                      []string
	excludedClusters                  []string
	expectedCluster                   string
	acceptedLosses                    []string
	acceptedRestores                  []string
}

// settingGroup is a section of kvnode --help.
type settingGroup struct {
	title    string
	settings []setting
}

// settings returns all settings of a node.
func (o *nodeOptions) settings() (all []setting) {
	for _, group := range o.settingGroups() {
		all = append(all, group.settings...)
	}
	return all
}

// settingGroups returns the table of a node's settings, by topic. To add a setting, add a row with its flag, the field
// that it fills, and its help text, in which a word in backquotes names the value. The environment variable is the flag
// in upper case. The field is a *string, *[]string, *bool, *int (at least 1), *time.Duration, *durationWithUnit or
// newByteSizeSetter(&n); any other type needs a case in parseSettingValue.
func (o *nodeOptions) settingGroups() []settingGroup {
	return []settingGroup{
		{"Cluster", []setting{
			{socketAddress, &o.Machine.Address, "this node's `HOST:PORT`, as peers dial it"},
			{listenAddress, &o.ListenAddress, "listen on `HOST[:PORT]` (default all interfaces, or only the loopback if the node's address is on it)"},
			{viewFlag, &o.Machine.View, "comma-separated `ADDRESSES` of the initial members, including this node; to join a cluster, of existing members (default this node)"},
			{"shard-count", &o.Machine.ShardCount, "bootstrap with `N` shards (default: join an existing cluster without a shard, or else bootstrap one shard)"},
			{"shard-replicas", &o.Machine.ReplicaCount, "keep `N` replicas of each shard, and refuse removals that would cost one; " +
				"once the cluster has a count, only kvnode shard replicas changes it (default none)"},
			{"physical-host", &o.Machine.PhysicalHost, "`NAME` of the machine that runs this node; each shard is spread over the hosts"},
			{"zone", &o.Machine.Location.Zone, "`NAME` of this node's availability zone or rack; each shard is spread over the zones"},
			{"region", &o.Machine.Location.Region, "`NAME` of this node's region; each shard is spread over the regions first, and then over their zones"},
			{"leader-region", &o.Machine.LeaderRegion, "prefer the region `NAME` for the leaders of shards, which decide conditional writes, and return leadership there after an outage; use the same value on all nodes"},
			{"require-quorum", &o.RequireQuorum, "treat every request as if it had quorum=true: reads are linearizable, and nothing is served without a quorum; use the same value on all nodes"},
			{"replace-after", (*durationWithUnit)(&o.Machine.ReplaceAfter), "replace a member that has been down for `DURATION` with a spare, which loses the writes that only it had; requires a replica count; use the same value on all nodes (with a unit, at least 1s; default never)"},
			{expectCluster, &o.expectedCluster, "belong only to the cluster with this `ID`, as printed by kvnode status, " +
				"and never bootstrap a new one; set it on all nodes once the cluster has formed"},
			{excludeCluster, &o.excludedClusters, "never join the clusters with these comma-separated `IDS`, as printed by kvnode recover; use the same value on all nodes"},
		}},
		{"Storage", []setting{
			{dataDir, &o.storage.dir, "store data in `DIR`, which no other node may use (default sequitur-data/HOST-PORT)"},
			{inMemory, &o.inMemory, "keep no data on disk; after a restart the node copies its data from other nodes"},
			{"replace-corrupt", &o.storage.setAside, "move corrupt data aside within the data directory, and rejoin as an empty node"},
			{"min-free", newByteSizeSetter(&o.storage.minFree), "reject new values when free disk space is below `SIZE`, and all writes below a quarter of it (default 256 MiB, or 5% of the disk if that is less)"},
			{acceptPartialRestore, &o.acceptedRestores, "let the whole cluster serve the restored backups with these comma-separated `IDS` although parts are missing; kvnode status prints the ids"},
			{acceptDataLoss, &o.acceptedLosses, "rejoin without the missing or outdated volumes with these comma-separated `IDS`, " +
				"and lose the writes that only they hold; kvnode status prints the ids"},
			{"keep-deletions", &o.Machine.KeepTombstones, "keep tombstones forever in the whole cluster, so that an older backup cannot bring back deleted keys"},
		}},
		{"Limits", []setting{
			{maxMemory, newByteSizeSetter(&o.MaxMemory), "limit memory to `SIZE`; rarely used values then stay on disk, " +
				"but keys, sets and arrays must fit (default the container's limit)"},
			{"max-key-length", newByteSizeSetter(&o.MaxKeyLength), "maximum `SIZE` of a key after URL-decoding (default 1024, at most 8 KiB)"},
			{"max-value-size", newByteSizeSetter(&o.MaxValueSize), "maximum `SIZE` of a value as JSON text (default 1 MiB, at most 32 MiB)"},
			{idempotencyWindow, &o.Machine.RepeatWindow, "remember each Idempotency-Key for `DURATION`; use the same value on all nodes (at least 1m; 0 means the default, 5m)"},
		}},
		{"TLS and authentication", []setting{
			{certsDir, &o.securityDir, "load certificates and secrets from `DIR`, as generated by kvnode certs; the flags below override its files (default no TLS or authentication)"},
			{"cluster-secret-file", &o.Doors.SecretFile, "`FILE` with the secret that authenticates peers; or set CLUSTER_SECRET to the secret itself"},
			{tlsCert, &o.Doors.CertFile, "PEM `FILE` with the node's certificate; enables TLS for clients"},
			{"tls-key", &o.Doors.KeyFile, "PEM `FILE` with the private key for --tls-cert"},
			{tlsCA, &o.Doors.CAFile, "PEM `FILE` with the CA that signs node certificates and no others; without a cluster secret, it authenticates peers"},
			{"tls-optional", &o.Doors.PlainToo, "also accept clients without TLS, while they migrate"},
			{"clients", &o.Doors.ClientsFile, "`FILE` of clients and their permissions; kvnode client generates its lines"},
			{"security-downgrade", (*string)(&o.SecurityDowngrade), "`POLICY` if the data directory has been used with " +
				"TLS or authentication that is now missing: refuse to start, or allow it from now on (default refuse)"},
			{"audit-log", &o.Doors.AuditFile, "record membership changes, shard changes and backups in `FILE`, with client and outcome (default the node's log)"},
			{openTo, &o.openNetworks, "also serve clients and peers without credentials from these comma-separated `NETWORKS`, " +
				"such as 10.0.0.0/24 (default only this machine or its container network)"},
			{"host-allowlist", &o.AllowedHosts, "also serve requests for these comma-separated host `NAMES`, or * for all " +
				"(default IP addresses, members and private names, or any host with TLS or client authentication)"},
			{"open-paths", &o.openPaths, "`PATHS` among /healthz, /readyz, /startupz and /metrics that need no client secret, or none (default the first three)"},
		}},
		{"Logging and debugging", []setting{
			{logFormat, &o.logFormat, "log `FORMAT`: text or json (default text on a terminal, otherwise json)"},
			{logLevel, &o.logLevel, "log `LEVEL`: debug, info, warn or error (default info, or warn with --local)"},
			{debugAddress, &o.debugAddress, "serve pprof profiles on `HOST:PORT`; keep it on 127.0.0.1 (default off)"},
			{"no-page", &o.NoPage, "do not serve the web page at the node's address"},
		}},
		{"Recording", []setting{
			{"record", &o.Recording.Dir, "record all of the node's inputs in `DIR`, for simulate replay-node"},
			{"record-size", newByteSizeSetter(&o.Recording.MaxBytes), "maximum total `SIZE` of a node's recordings; one recording may use half (default 1 GiB)"},
			{recordRedact, &o.Recording.HideValues, "record only the lengths of values, not their contents"},
			{recordRotate, &o.Recording.Again, "when a recording is full, restart to begin a new one, once all other nodes are up; use the same --stop-after on all nodes"},
		}},
		{"Graceful shutdown", []setting{
			{"stop-after", &o.Stop.After, "after SIGTERM, report not ready but keep serving for `DURATION`, so that load balancers can react (default 0s)"},
			{"stop-within", &o.Stop.Within, "after --stop-after, allow at most `DURATION` to finish requests and hand over unreplicated writes (0 means the default, 8s)"},
		}},
	}
}

// Names of the flags that are used outside the table in settingGroups.
const (
	socketAddress = "socket-address"
	listenAddress = "listen-address"
	viewFlag      = "view"
	dataDir       = "data-dir"
	inMemory      = "in-memory"
	maxMemory     = "max-memory"
	logFormat     = "log-format"
	logLevel      = "log-level"
	debugAddress  = "debug-address"
	recordRotate  = "record-rotate"
	recordRedact  = "record-redact"
	certsDir      = "certs-dir"
	tlsCert       = "tls-cert"
	tlsCA         = "tls-ca"
	openTo        = "open-to"

	idempotencyWindow = "idempotency-window"
	excludeCluster    = "exclude-cluster"
	expectCluster     = "expect-cluster"
	acceptDataLoss    = "accept-data-loss"

	acceptPartialRestore = "accept-partial-restore"
)

// clusterSecret is the setting that has a variable but no flag, which would show in the process list.
const clusterSecret = "cluster-secret"

// defaultAddress is the address of a node started without SOCKET_ADDRESS.
const defaultAddress = "localhost:8085"

// readNodeOptions reads all settings, and fills in the defaults that do not depend on the node's address.
func (s settingSource) readNodeOptions() (*nodeOptions, error) {
	o := new(nodeOptions)
	if err := s.parseIntoFields(o.settings()); err != nil {
		return nil, err
	}
	if o.Recording.Again && o.Recording.Dir == "" {
		return nil, usagef("--record-rotate requires --record DIR")
	}
	var ok bool
	if o.ExcludedClusters, ok = parseIDs(o.excludedClusters); !ok {
		return nil, s.invalidValueError(excludeCluster, "cluster ids of 16 hexadecimal digits are expected")
	}
	if o.Machine.AcceptedRestores, ok = parseIDs(o.acceptedRestores); !ok {
		return nil, s.invalidValueError(acceptPartialRestore, "backup ids of 16 hexadecimal digits are expected, as kvnode status prints them")
	}
	if o.Machine.AcceptedLosses, ok = parseIDs(o.acceptedLosses); !ok {
		return nil, s.invalidValueError(acceptDataLoss, "ids of 16 hexadecimal digits are expected, as kvnode status prints them")
	}
	if o.OpenTo, ok = parseNetworks(o.openNetworks); !ok {
		return nil, s.invalidValueError(openTo, "IP addresses or networks such as 10.0.0.0/24 are expected, or 0.0.0.0/0,::/0 for all")
	}
	if o.expectedCluster != "" {
		ids, ok := parseIDs([]string{o.expectedCluster})
		if !ok || ids[0] == 0 {
			return nil, s.invalidValueError(expectCluster, "one cluster id of 16 hexadecimal digits is expected, as kvnode status prints it")
		}
		if slices.Contains(o.ExcludedClusters, ids[0]) {
			return nil, s.invalidValueError(expectCluster, "--exclude-cluster lists the same cluster")
		}
		o.Machine.ExpectedCluster = ids[0]
	}
	o.Recording.Program = version.String()
	o.MaxMemory = cmp.Or(o.MaxMemory, containerMemoryLimit())
	o.storage.maxMemory = o.MaxMemory
	return o, s.resolveSecuritySettings(o)
}

// parseIDs parses ids of 16 hexadecimal digits.
func parseIDs(texts []string) (ids []uint64, ok bool) {
	for _, text := range texts {
		id, err := strconv.ParseUint(text, 16, 64)
		if err != nil || len(text) != 16 {
			return nil, false
		}
		ids = append(ids, id)
	}
	return ids, true
}

// parseNetworks parses networks in CIDR notation, and single IP addresses. It rejects those that no client can match.
func parseNetworks(texts []string) (networks []netip.Prefix, ok bool) {
	for _, text := range texts {
		network, err := netip.ParsePrefix(text)
		if ip, bad := netip.ParseAddr(text); bad == nil && !ip.IsUnspecified() && ip.Zone() == "" {
			network, err = ip.Prefix(ip.BitLen())
		}
		if err != nil || network.Addr().Is4In6() {
			return nil, false
		}
		networks = append(networks, network)
	}
	return networks, true
}

// resolveAddresses sets and validates the address and the listen address of a single node.
func (s settingSource) resolveAddresses(o *nodeOptions) (err error) {
	if o.Machine.Address == "" && len(o.Machine.View) > 0 {
		return usagef("VIEW is given without SOCKET_ADDRESS; set SOCKET_ADDRESS to this node's address")
	}
	o.Machine.Address = cmp.Or(o.Machine.Address, defaultAddress)
	if o.ListenAddress, err = s.resolveListenAddress(o.Machine.Address); err != nil {
		return err
	}
	if err := o.Check(); err != nil {
		return usageError{err}
	}
	return nil
}

// resolveListenAddress returns the listen address for a node with the given address. A host without a port takes the
// port of address, so that a container image can set the host without knowing the port. Such a host is ignored if
// address has a loopback IP address, which already determines where to listen.
func (s settingSource) resolveListenAddress(address string) (string, error) {
	text, _ := s.lookup(listenAddress)
	if _, _, err := net.SplitHostPort(text); err == nil {
		return text, nil
	}
	host := strings.TrimSuffix(strings.TrimPrefix(text, "["), "]")
	if _, err := netip.ParseAddr(host); err != nil && strings.Contains(host, ":") {
		return "", s.invalidValueError(listenAddress, "host:port or a host is expected")
	}
	_, port, err := net.SplitHostPort(address)
	if err != nil || host == "" || httpnode.IsLoopbackAddress(address) {
		return httpnode.DefaultListenAddress(address), nil
	}
	return net.JoinHostPort(host, port), nil
}
