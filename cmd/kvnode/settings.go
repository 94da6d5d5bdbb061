package main

import (
	"fmt"
	"math"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/httpnode"
	"github.com/sequitur-kv/sequitur/internal/version"
)

// setting is a flag with the environment variable that stands in for it.
type setting struct{ flag, variable, usage string }

var (
	socketAddress = setting{"socket-address", "SOCKET_ADDRESS", "own host:port as peers reach it"}
	listenAddress = setting{"listen-address", "LISTEN_ADDRESS", "where to listen, host:port or a host alone (default every interface; for an address of the loopback, the loopback)"}
	viewSetting   = setting{"view", "VIEW", "comma-separated addresses of the first members, own included; for a new node, of members (default just this node)"}
	shardCount    = setting{"shard-count", "SHARD_COUNT", "number of shards to begin with (default: join an existing store without a shard; if there is none, one)"}
	dataDir       = setting{"data-dir", "DATA_DIR", "directory of what the node must not lose, its own (default sequitur-data/HOST-PORT)"}
	inMemory      = setting{"in-memory", "IN_MEMORY", "keep nothing on disk: a restart is a loss of memory, after which the node copies from others"}
	replace       = setting{"replace-corrupt", "REPLACE_CORRUPT", "set damaged data aside, within the data directory, and return without memory"}
	minFree       = setting{"min-free", "MIN_FREE", "free bytes of the disk below which the node reads only (default 256 MiB, or 5 % of the disk if that is less)"}
	maxMemory     = setting{"max-memory", "MAX_MEMORY", "bytes that the process may take; before it does it refuses values, and still reads and deletes (default the limit of its container)"}
	maxKeyLength  = setting{"max-key-length", "MAX_KEY_LENGTH", "longest key in bytes, after URL-decoding (default 1024)"}
	maxValueSize  = setting{"max-value-size", "MAX_VALUE_SIZE", "largest value in bytes of JSON text (default 1 MiB)"}
	keepDeletions = setting{"keep-deletions", "KEEP_DELETIONS", "remember for ever what was deleted, in all of the store, so that an older backup does not bring it back"}
	record        = setting{"record", "RECORD", "write all that happens to the node into files of this directory, for simulate replay-node"}
	recordSize    = setting{"record-size", "RECORD_SIZE", "bytes that the recordings of a node may take, half of them one (default 1 GiB)"}
	recordHidden  = setting{"record-hidden", "RECORD_HIDDEN", "record of values how long they are, and nothing else"}
	recordAgain   = setting{"record-again", "RECORD_AGAIN", "start again when a recording is full, for the next one, once all other nodes are up"}
	logFormat     = setting{"log-format", "LOG_FORMAT", "text or json (default text on a terminal, else json)"}
	debugAddress  = setting{"debug-address", "DEBUG_ADDRESS", "serve profiles (pprof) on this address, host:port (default off; keep it on 127.0.0.1)"}
	noPage        = setting{"no-page", "NO_PAGE", "show nothing to a browser that opens the address of the node"}
	logLevel      = setting{"log-level", "LOG_LEVEL", "debug, info, warn or error (default info; warn with --local)"}

	stopAfter  = setting{"stop-after", "STOP_AFTER", "when the node is asked to stop: serve on for so long, though not ready, for load balancers that learn of it late (default 0s)"}
	stopWithin = setting{"stop-within", "STOP_WITHIN", "then: end after so long at the latest, with what it has begun, and with giving others what only it has (default 8s)"}

	allSettings = []setting{
		socketAddress, listenAddress, viewSetting, shardCount, dataDir, inMemory, replace, minFree, maxMemory, maxKeyLength, maxValueSize, keepDeletions, noPage, logFormat, logLevel,
		record, recordSize, recordHidden, recordAgain, stopAfter, stopWithin, debugAddress,
	}
)

// defaultAddress is that of a node that was started without any setting.
const defaultAddress = "localhost:8085"

// source finds the value of settings: a flag beats a variable. Quotes around a value, as
// some container tools leave them, are dropped, and what else a file leaves around it.
type source struct {
	cmd    *cobra.Command
	getenv func(string) string
}

// text returns the value, "" when neither is given, and the name under which it was given.
func (s source) text(of setting) (value, name string) {
	if flag := s.cmd.Flags().Lookup(of.flag); flag != nil && flag.Changed {
		return unquote(flag.Value.String()), "--" + of.flag
	}
	return unquote(s.getenv(of.variable)), of.variable
}

func unquote(text string) string {
	text = strings.TrimSpace(strings.TrimPrefix(text, "\ufeff")) // of a file in UTF-8
	for _, quote := range []string{`"`, `'`} {
		if len(text) >= 2 && strings.HasPrefix(text, quote) && strings.HasSuffix(text, quote) {
			return strings.TrimSpace(text[1 : len(text)-1])
		}
	}
	return text
}

// number returns a whole number of at least 1, or 0 when it is not given.
func (s source) number(of setting) (int, error) {
	text, name := s.text(of)
	if text == "" {
		return 0, nil
	}
	n, err := strconv.Atoi(text)
	if err != nil || n < 1 {
		return 0, usagef("%s is %q; a whole number from 1 is expected", name, text)
	}
	return n, nil
}

// duration reads how long something is to take; 0 when it is not given.
func (s source) duration(of setting) (time.Duration, error) {
	text, name := s.text(of)
	if text == "" {
		return 0, nil
	}
	d, err := time.ParseDuration(text)
	if seconds, bad := strconv.ParseFloat(text, 64); bad == nil && seconds <= 1e9 {
		d, err = time.Duration(seconds*float64(time.Second)), nil
	}
	if err != nil || d < 0 {
		return 0, usagef("%s is %q; a time like 8s, 500ms or 1m is expected", name, text)
	}
	return d, nil
}

// yes reads a setting that is true or false; false when it is not given.
func (s source) yes(of setting) (bool, error) {
	text, name := s.text(of)
	if text == "" {
		return false, nil
	}
	value, err := strconv.ParseBool(text)
	if err != nil {
		return false, usagef("%s is %q; true or false is expected", name, text)
	}
	return value, nil
}

// node reads what a node is started with; lonely tells that it got no address and is on its own.
func (s source) node() (config httpnode.Config, lonely bool, err error) {
	config.Machine.Address, _ = s.text(socketAddress)
	view, _ := s.text(viewSetting)
	for address := range strings.SplitSeq(view, ",") {
		if address = strings.TrimSpace(address); address != "" && !slices.Contains(config.Machine.View, address) {
			config.Machine.View = append(config.Machine.View, address)
		}
	}
	if config.Machine.Address == "" {
		if len(config.Machine.View) > 0 {
			return config, false, usagef("VIEW is given without SOCKET_ADDRESS; say which of the addresses is this node")
		}
		config.Machine.Address, lonely = defaultAddress, true
	}
	if config.ListenAddress, err = s.listen(config.Machine.Address); err != nil {
		return config, false, err
	}
	if err := s.shared(&config); err != nil {
		return config, false, err
	}
	if err := config.Check(); err != nil {
		return config, false, usageError{err}
	}
	return config, lonely, nil
}

// listen reads where the node of an address listens. A host alone takes the port of the address: an image can name it
// without knowing the port. It cannot move a node from an IP address of the loopback, which says already where to listen.
func (s source) listen(address string) (string, error) {
	text, name := s.text(listenAddress)
	if _, _, err := net.SplitHostPort(text); err == nil {
		return text, nil
	}
	host := strings.TrimSuffix(strings.TrimPrefix(text, "["), "]")
	if _, err := netip.ParseAddr(host); err != nil && strings.Contains(host, ":") {
		return "", usagef("%s is %q; host:port is expected, or a host alone", name, text)
	}
	_, port, err := net.SplitHostPort(address)
	if err != nil || host == "" || httpnode.OnLoopback(address) {
		return httpnode.DefaultListenAddress(address), nil
	}
	return net.JoinHostPort(host, port), nil
}

// shared reads what is common to all nodes of a store.
func (s source) shared(config *httpnode.Config) (err error) {
	if config.Machine.ShardCount, err = s.number(shardCount); err != nil {
		return err
	}
	if config.MaxMemory, err = s.memory(); err != nil {
		return err
	}
	if config.Machine.KeepTombstones, err = s.yes(keepDeletions); err != nil {
		return err
	}
	if config.NoPage, err = s.yes(noPage); err != nil {
		return err
	}
	length, err := s.size(math.MaxInt, maxKeyLength)
	if err != nil {
		return err
	}
	value, err := s.size(math.MaxInt, maxValueSize)
	if err != nil {
		return err
	}
	config.MaxKeyLength, config.MaxValueSize = int(length), int(value)
	if config.Stop.After, err = s.duration(stopAfter); err != nil {
		return err
	}
	if config.Stop.Within, err = s.duration(stopWithin); err != nil {
		return err
	}
	if config.Doors, err = s.doors(); err != nil {
		return err
	}
	config.Recording, err = s.recording()
	return err
}

// recording reads where, and how much, the nodes record.
func (s source) recording() (r httpnode.Recording, err error) {
	r.Dir, _ = s.text(record)
	r.Program = version.Text()
	most, err := s.size(math.MaxInt64, recordSize)
	if err != nil {
		return r, err
	}
	r.MaxBytes = int64(most)
	if r.HideValues, err = s.yes(recordHidden); err != nil {
		return r, err
	}
	if r.Again, err = s.yes(recordAgain); r.Again && r.Dir == "" {
		return r, usagef("--record-again is given without --record, which says where to")
	}
	return r, err
}

// localConfig is the configuration of one of the nodes at addresses.
func localConfig(shared httpnode.Config, addresses []string, i int) httpnode.Config {
	config := shared
	config.Machine = core.Config{
		Address: addresses[i], View: addresses, ShardCount: shared.Machine.ShardCount, KeepTombstones: shared.Machine.KeepTombstones,
	}
	return config
}

func localAddress(port int) string { return fmt.Sprintf("127.0.0.1:%d", port) }
