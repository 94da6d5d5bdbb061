package httpnode

import (
	"context"
	"crypto/rand"
	"fmt"
	"log/slog"
	"math"
	"net"
	"net/netip"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/forming"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/httpnode/internal/budget"
	"github.com/sequitur-kv/sequitur/internal/base/logbuf"
)

// Defaults of Config.
const (
	DefaultMaxKeyLength = 1024    // bytes
	DefaultMaxValueSize = 1 << 20 // bytes

	DefaultMaxConnections = 16_384

	defaultRepeatWindow = 5 * time.Minute
	// minRepeatWindow is the lower bound for the idempotency window, which is how long idempotency keys are remembered.
	// The window must be longer than clients keep retrying, and nodes need half of it to finish pending writes.
	minRepeatWindow = time.Minute

	// maxSetBytes limits the size of a set's JSON text. The limit is low because the stored form is up to five times as
	// large and grows when replicas merge their sets, and because each change processes the whole set while the state
	// machine is locked.
	maxSetBytes = 128 << 10

	// LargestMaxValueSize is the upper bound for Config.MaxValueSize. A larger value could never be replicated, because
	// the message that carries it must fit into one frame of the peer protocol.
	LargestMaxValueSize = 32 << 20 // bytes

	// LargestMaxKeyLength is the upper bound for Config.MaxKeyLength. A key must fit into a request header.
	LargestMaxKeyLength = 8 << 10 // bytes
)

// Dialer makes connections, as a *net.Dialer does.
type Dialer interface {
	DialContext(ctx context.Context, network, address string) (net.Conn, error)
}

// Config configures a node.
type Config struct {
	// Machine configures the state machine. Address is required. If Entropy is zero, it is read from the operating
	// system. Volatile, which means that the node keeps no data on disk, is set according to Log.
	Machine core.Config

	// ListenAddress is the address on which Run listens. If empty, it is DefaultListenAddress of the node's address.
	ListenAddress string
	// Listener, if not nil, is used instead of ListenAddress. It is closed when Run returns.
	Listener net.Listener

	// Dialer, if not nil, makes the connections to peers. Each attempt is canceled after 3 s.
	Dialer Dialer

	MaxKeyLength int // bytes of a key after decoding; 0: DefaultMaxKeyLength
	MaxValueSize int // bytes of a value's JSON text without white space, or of a file; 0: DefaultMaxValueSize

	// MaxConnections limits the open connections of clients and peers. If 0, it is DefaultMaxConnections, or fewer if
	// MaxMemory is small.
	MaxConnections int

	// MaxMemory is the memory limit of the process in bytes, or 0 for none. Near the limit, a node with a log of
	// package disk keeps rarely used values only there. If that is not enough, the node rejects new values, but still
	// serves reads and deletions.
	MaxMemory uint64

	// RequireQuorum treats every request for keys as if it had quorum=true, so that all writes are commands and all reads
	// are linearizable. It should be the same on all nodes.
	RequireQuorum bool

	// ExcludedClusters lists the ids of clusters whose messages the node drops, so that it never joins them. A cluster
	// that replaces another at the same addresses needs that while members of the old one may still run.
	ExcludedClusters []uint64

	// OpenTo lists the networks whose clients and peers may use the node without credentials, besides its own machine
	// and the networks of its container. Others get 403, except for Doors.OpenPaths. A node that accepts unauthenticated
	// peers does not start if a member's address is outside all of these.
	OpenTo []netip.Prefix

	// AllowedHosts lists further host names under which clients reach the node. IP addresses, the names of members,
	// names without a dot, and those under .localhost, .internal, .svc and .cluster.local are always allowed. A request
	// without TLS for another host gets 403, which protects the node against DNS rebinding. A node with client
	// authentication checks hosts only if the list is not empty. Ports are ignored, and "*" allows all hosts.
	AllowedHosts []string

	// NoPage disables the web page that browsers get at the node's root URL.
	NoPage bool

	Recording RecordingConfig
	Stop      ShutdownConfig
	Doors     Security // TLS and authentication

	// SecurityDowngrade applies if Log is a data directory that has been used with a protection that Doors lacks.
	SecurityDowngrade DowngradePolicy

	// Logger, if not nil, receives the node's log. Logging never blocks the node: if the handler is too slow or
	// fails, lines are dropped and counted. A process that logs to standard error should ignore SIGPIPE.
	Logger *slog.Logger
	Log    Log // nil: nothing is persisted
}

// Check validates the configuration. It rejects malformed addresses, limits that are out of range, and a shard count
// that leaves fewer than two nodes per shard. One node suffices for a single shard, or if the replica count is 1.
func (c Config) Check() error {
	if err := c.SecurityDowngrade.check(); err != nil {
		return err
	}
	nodes := []string{c.Machine.Address}
	for _, address := range append(nodes, c.Machine.View...) {
		if err := CheckAddress(address); err != nil {
			return fmt.Errorf("%w; got %q", err, address)
		}
		if !slices.ContainsFunc(nodes, func(other string) bool { return forming.SameAddress(address, other) }) {
			nodes = append(nodes, address)
		}
	}
	if err := checkAuthExemptPaths(c.Doors.OpenPaths); err != nil {
		return err
	}
	if err := checkAllowedHosts(c.AllowedHosts); err != nil {
		return err
	}
	shards := c.Machine.ShardCount
	switch {
	case c.MaxValueSize < 0 || c.MaxValueSize > LargestMaxValueSize:
		return fmt.Errorf("httpnode: the maximum value size is %d bytes; it must be between 0 and %d to fit into a peer message", c.MaxValueSize, LargestMaxValueSize)
	case c.MaxKeyLength < 0 || c.MaxKeyLength > LargestMaxKeyLength:
		return fmt.Errorf("httpnode: the maximum key length is %d bytes; it must be between 0 and %d to fit into a request", c.MaxKeyLength, LargestMaxKeyLength)
	case c.Machine.RepeatWindow != 0 && c.Machine.RepeatWindow < minRepeatWindow:
		return fmt.Errorf("httpnode: the idempotency window must be at least one minute, got %v", c.Machine.RepeatWindow)
	case c.Machine.ReplaceAfter != 0 && c.Machine.ReplaceAfter < time.Second:
		return fmt.Errorf("httpnode: the time after which a member is replaced must be at least one second, or 0 for never, got %v", c.Machine.ReplaceAfter)
	case !isLocationName(c.Machine.Location.Zone) || !isLocationName(c.Machine.Location.Region):
		return fmt.Errorf("httpnode: the zone and the region must each have at most %d bytes of printable text, got %.300q", maxLocationName, c.Machine.Location)
	case !isLocationName(c.Machine.PhysicalHost):
		return fmt.Errorf("httpnode: the physical host must have at most %d bytes of printable text, got %.300q",
			maxLocationName, c.Machine.PhysicalHost)
	case c.Machine.ReplicaCount < 0 || c.Machine.ReplicaCount > view.MaxReplicaCount:
		return fmt.Errorf("httpnode: the replica count must be from 1 to %d, got %d", view.MaxReplicaCount, c.Machine.ReplicaCount)
	case shards < 0:
		return fmt.Errorf("httpnode: the shard count must be at least 1, got %d", shards)
	case c.Machine.ReplicaCount == 1 && len(nodes) < shards:
		return fmt.Errorf("httpnode: %d shards of one replica need at least %[1]d nodes; the view (%s) has %d; use fewer shards or more nodes",
			shards, strings.Join(nodes, ", "), len(nodes))
	case c.Machine.ReplicaCount != 1 && shards > 1 && len(nodes) < 2*shards:
		return fmt.Errorf("httpnode: %d shards need at least %d nodes, two for each shard; the view (%s) has %d; use fewer shards or more nodes. To join an existing cluster, omit the shard count",
			shards, 2*shards, strings.Join(nodes, ", "), len(nodes))
	}
	return nil
}

const maxLocationName = 255

func isLocationName(name string) bool {
	return len(name) <= maxLocationName && !strings.ContainsFunc(name, func(r rune) bool { return r == unicode.ReplacementChar || !unicode.IsPrint(r) })
}

// capToFractionOfMaxMemory returns the lesser of bytes and one sixteenth of MaxMemory. If MaxMemory is not set, it
// returns bytes.
func (c *Config) capToFractionOfMaxMemory(bytes int64) int64 {
	if c.MaxMemory == 0 {
		return bytes
	}
	return min(bytes, int64(min(c.MaxMemory, math.MaxInt64)/16))
}

func (c *Config) setDefaults() {
	if c.Machine.Entropy == ([32]byte{}) {
		rand.Read(c.Machine.Entropy[:]) // never returns an error; it crashes the program instead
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
			c.MaxConnections = int(min(DefaultMaxConnections, max(64, c.MaxMemory/8/budget.ConnectionMemory)))
		}
	}
	if c.Machine.MaxWaitingBytes == 0 && c.MaxMemory > 0 {
		c.Machine.MaxWaitingBytes = int(c.capToFractionOfMaxMemory(64 << 20))
	}
	if c.Machine.MaxReplyBytes == 0 && c.MaxMemory > 0 {
		c.Machine.MaxReplyBytes = replyBudget(c)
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
	c.Logger = logbuf.NonBlocking(c.Logger)
	if c.ListenAddress == "" {
		c.ListenAddress = DefaultListenAddress(c.Machine.Address)
	}
	c.Machine.Volatile = c.Log == nil
	if c.Machine.Volatile {
		c.Log = memoryLog{}
	}
	c.setEjectionDefaults()
}
