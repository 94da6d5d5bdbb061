package httpnode

import (
	"context"
	"crypto/rand"
	"fmt"
	"log/slog"
	"math"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/forming"
	"github.com/sequitur-kv/sequitur/internal/spool"
)

// Defaults of Config.
const (
	DefaultMaxKeyLength = 1024    // bytes
	DefaultMaxValueSize = 1 << 20 // bytes

	DefaultMaxConnections = 16_384

	defaultRepeatWindow = 5 * time.Minute
	minRepeatWindow     = time.Minute // clients repeat a write for some time, and nodes finish open writes within half of it

	// maxSetBytes bounds the text of a set. Its version is up to five times as large, and grows when replicas join their sets.
	// Each change works through all of it, within a step of the machine.
	maxSetBytes = 128 << 10

	// LargestMaxValueSize bounds Config.MaxValueSize: a value, and all that a message may carry beside
	// it, fits into a frame, or its replicas would never get it.
	LargestMaxValueSize = 32 << 20 // bytes

	// LargestMaxKeyLength bounds Config.MaxKeyLength by the size of a request's header.
	LargestMaxKeyLength = 8 << 10 // bytes
)

// Dialer makes connections, as a *net.Dialer does.
type Dialer interface {
	DialContext(ctx context.Context, network, address string) (net.Conn, error)
}

// Config is what a node is started with.
type Config struct {
	// Machine configures the core. Address is required; Entropy, when zero, is drawn from the
	// operating system; Volatile follows from Log.
	Machine core.Config

	// ListenAddress is where Run listens; "" stands for DefaultListenAddress of the node's address.
	ListenAddress string
	// Listener, if not nil, is used instead, and closed when Run ends.
	Listener net.Listener

	// Dialer, if not nil, makes the connections to peers.
	Dialer Dialer

	MaxKeyLength int // bytes of a key after decoding; 0: DefaultMaxKeyLength
	MaxValueSize int // bytes of a value's JSON text without white space; 0: DefaultMaxValueSize

	MaxConnections int // open at a time, those of peers included; 0: DefaultMaxConnections, or fewer if MaxMemory is small

	// MaxMemory is how many bytes the process may take. Before all keys and values take too much of it the node refuses
	// values; it still reads and deletes. 0: no limit.
	MaxMemory uint64

	// NoPage leaves out the page that browsers get at the address of the node.
	NoPage bool

	Recording Recording
	Stop      Stop
	Doors     Doors

	// Logger, if not nil, is told what people should know. The node never waits for it: lines that its handler takes too slowly, or
	// not at all, are dropped and counted. A process that logs to its standard error does well to ignore SIGPIPE.
	Logger *slog.Logger
	Log    Log // nil: keep nothing
}

// Check tells what is wrong with the first members: it names addresses that are none, and refuses
// a number of shards that cannot have two nodes each, and limits that other limits do not bear. A single node with one shard is allowed, for
// trying the store out.
func (c Config) Check() error {
	nodes := []string{c.Machine.Address}
	for _, address := range append(nodes, c.Machine.View...) {
		if err := CheckAddress(address); err != nil {
			return fmt.Errorf("%w; got %q", err, address)
		}
		if !slices.ContainsFunc(nodes, func(other string) bool { return forming.SameAddress(address, other) }) {
			nodes = append(nodes, address)
		}
	}
	if err := checkOpenPaths(c.Doors.OpenPaths); err != nil {
		return err
	}
	shards := c.Machine.ShardCount
	switch {
	case c.MaxValueSize < 0 || c.MaxValueSize > LargestMaxValueSize:
		return fmt.Errorf("httpnode: the largest size of a value is %d bytes; at most %d fit into a message between nodes", c.MaxValueSize, LargestMaxValueSize)
	case c.MaxKeyLength < 0 || c.MaxKeyLength > LargestMaxKeyLength:
		return fmt.Errorf("httpnode: the greatest length of a key is %d bytes; at most %d fit into a request", c.MaxKeyLength, LargestMaxKeyLength)
	case c.Machine.RepeatWindow != 0 && c.Machine.RepeatWindow < minRepeatWindow:
		return fmt.Errorf("httpnode: the ids of writes are to be remembered for %v; give a minute or more", c.Machine.RepeatWindow)
	case shards < 0:
		return fmt.Errorf("httpnode: the number of shards is %d; give 1 or more", shards)
	case shards > 1 && len(nodes) < 2*shards:
		return fmt.Errorf("httpnode: %d shards need at least %d nodes, two for each shard; the view (%s) has %d; start fewer shards or more nodes. A node that joins a store needs no number of shards",
			shards, 2*shards, strings.Join(nodes, ", "), len(nodes))
	}
	return nil
}

// connectionMemory is about what a connection takes, in bytes.
const connectionMemory = 32 << 10

// memoryShare is how many bytes something may take that takes so many where memory has no limit.
func (c *Config) memoryShare(bytes int64) int64 {
	if c.MaxMemory == 0 {
		return bytes
	}
	return min(bytes, int64(min(c.MaxMemory, math.MaxInt64)/16))
}

func (c *Config) setDefaults() {
	if c.Machine.Entropy == ([32]byte{}) {
		rand.Read(c.Machine.Entropy[:]) // never fails: it ends the program instead
	}
	if c.MaxKeyLength == 0 {
		c.MaxKeyLength = DefaultMaxKeyLength
	}
	if c.MaxValueSize == 0 {
		c.MaxValueSize = DefaultMaxValueSize
	}
	if c.Machine.MaxSetBytes == 0 {
		c.Machine.MaxSetBytes = min(c.MaxValueSize, maxSetBytes)
	}
	if c.Machine.RepeatWindow == 0 {
		c.Machine.RepeatWindow = defaultRepeatWindow
	}
	if c.MaxConnections == 0 {
		c.MaxConnections = DefaultMaxConnections
		if c.MaxMemory > 0 {
			c.MaxConnections = int(min(DefaultMaxConnections, max(64, c.MaxMemory/8/connectionMemory)))
		}
	}
	if c.Machine.MaxWaitingBytes == 0 && c.MaxMemory > 0 {
		c.Machine.MaxWaitingBytes = int(c.memoryShare(64 << 20))
	}
	if c.Recording.MaxBytes == 0 {
		c.Recording.MaxBytes = DefaultMaxRecording
	}
	if c.Stop.Within == 0 {
		c.Stop.Within = DefaultStopWithin
	}
	if c.Doors.OpenPaths == nil {
		c.Doors.OpenPaths = []string{healthPath, readyPath, startupPath}
	}
	if c.Logger == nil {
		c.Logger = slog.New(slog.DiscardHandler)
	}
	c.Logger = spool.Logger(c.Logger)
	if c.ListenAddress == "" {
		c.ListenAddress = DefaultListenAddress(c.Machine.Address)
	}
	if c.Machine.Volatile = c.Log == nil; c.Machine.Volatile {
		c.Log = memoryLog{}
	}
}
