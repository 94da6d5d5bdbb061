package netsim

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
)

// Config configures a simulation (a World). Names, Boot and End are required. For every other field the zero value is
// valid and disables the feature.
type Config[M any] struct {
	Seed Seed
	// Branches lists the times at which the run switches to another seed, in ascending order.
	Branches []Branch
	// Names of the nodes, used in schedules and traces. More than MaxNodes require Hosts.
	Names []string
	// Hosts has an entry for each node after the first MaxNodes, which a NodeSet cannot hold. It names one of those first
	// nodes, which then stands for both in all faults, triggers and Links, as if they ran on one computer. With NoNode,
	// the node is in no set, which suits a client.
	Hosts []NodeID
	// Boot creates a node's state machine, at the start of the run and after each crash. Its argument holds the node's
	// log and previous state, from which it restores whatever should survive a restart.
	Boot func(boot Boot[M]) Node[M]

	Network Network
	// Links overrides Network for some links. If several entries match a link, the last one wins.
	Links []Link
	Disk  DiskModel
	// Schedule lists the faults to inject. Faults that would begin at or after ChaosEnd are ignored.
	Schedule Schedule
	// StartWithin staggers the first starts: each node starts at a random time in [0, StartWithin]. Messages that
	// arrive earlier are lost.
	StartWithin Time
	// StartAt holds fixed start times, by node. A zero or missing entry selects a random time. Use it to add a node to
	// a running simulation. The node has no process before its start time, so earlier crashes do not affect it.
	StartAt []Time
	// Stored holds the initial records on each node's disk. A missing entry means an empty disk.
	Stored [][][]byte

	// ChaosEnd is the end of the chaos phase, the part of the run in which faults are injected. All faults end then,
	// including the Network's loss and duplication, and crashed nodes restart unless they were killed. Zero means End.
	ChaosEnd Time
	// End is when the run stops; events at exactly that time still happen.
	End Time
	// Epoch is the wall clock at the start of the simulation, in nanoseconds since the Unix epoch; zero means
	// DefaultEpoch.
	Epoch int64

	// Encode appends the encoding of a message to buf. The bytes are added to the hash of the run (World.Digest) and
	// are used to detect messages that are modified in flight. If Encode is nil, the hash omits message contents.
	Encode func(buf []byte, m M) []byte
	// Clone returns a deep copy of a message. It is called for each Send and each duplicate, so that nodes never
	// share memory. It may be nil if messages are immutable.
	Clone func(M) M
	// Frozen declares that messages are immutable. The simulator then skips its check that a message has not changed
	// between send and delivery.
	Frozen bool
	// Describe formats a message for traces and violations. If it is nil, the message's type name is used.
	Describe func(M) string
	// Invariant is called after every event. An error ends the run. It must not modify any state.
	Invariant func(w *World[M]) error
	// Trace receives one line per event. If it is nil, tracing costs nothing.
	Trace func(line string)
	// Observe receives the events as structured data with causal links, which package picture can render. It must not
	// modify any state. If it is nil, it costs nothing.
	Observe func(o Observation)

	// Class returns the class of a message, such as "vote": a word of letters, digits, '-', '_', ':' and '.'. Faults
	// can be restricted to a class (Fault.Class), or be triggered by it (PointSent). If it is nil, no message has one.
	Class func(M) string
	// Intercept is called when a message leaves its sender, before any fault, and can drop or delay it. Delivered is
	// called just before a node handles a message. Neither may modify the message.
	Intercept func(e Envelope[M]) Interception
	Delivered func(e Envelope[M])
	// Admit is called when a fault of Schedule is about to begin, with its actual time and nodes. If it returns false, the
	// fault is skipped. It can keep a run within the assumptions of a system, such as that most disks survive.
	Admit func(f Fault) bool
	// Clocks gives nodes monotonic clocks of their own. By default, all show the time of the simulation.
	Clocks Clocks
}

// Envelope is a message on its way between two nodes.
type Envelope[M any] struct {
	At       Time // the time of the simulation
	From, To NodeID
	Message  M
}

// Interception is the decision about an intercepted message. The zero value lets it pass.
type Interception struct {
	Drop  bool
	Delay Time // in addition to the latency; later messages may overtake it
}

// DefaultEpoch is 2026-01-01 00:00:00 UTC in nanoseconds since the Unix epoch.
const DefaultEpoch int64 = 1_767_225_600_000_000_000

// Network describes how links behave in the absence of faults.
type Network struct {
	// Latency is the range of base latencies. Each direction of each link gets a random value from it, which stays the
	// same for all its messages.
	Latency Range
	// Jitter is the maximum extra delay of each message.
	Jitter Time
	// Loss and Duplicate are the probabilities that a message is dropped or delivered twice. They apply until
	// Config.ChaosEnd, when all faults end.
	Loss, Duplicate Ratio
	// Reorder lets messages on a link overtake each other within the jitter. Otherwise links are FIFO, except for
	// messages affected by Duplicate or by a reorder, delay or duplicate fault.
	Reorder bool
}

// Link sets the latency and bandwidth of all links from one set of nodes to another, in that direction.
type Link struct {
	From, To NodeSet
	// Latency overrides Network.Latency.
	Latency Range
	// Bandwidth is in bytes per second, with message sizes taken from Config.Encode. A message waits until the
	// earlier ones on its link have been transmitted. Zero means no limit.
	Bandwidth uint64
}

func (l *Link) validate(numNodes int, hasEncode bool) error {
	switch world := FirstNodes(numNodes); {
	case l.From == 0 || l.To == 0 || (l.From|l.To)&^world != 0:
		return errors.New("netsim: From and To of each entry in Config.Links must be non-empty sets of existing nodes")
	case !l.Latency.valid():
		return fmt.Errorf("netsim: the Latency of an entry in Config.Links must satisfy 0 <= Min <= Max, got %+v", l.Latency)
	case l.Bandwidth > 0 && !hasEncode:
		return errors.New("netsim: a bandwidth in Config.Links needs Config.Encode, to determine the size of messages")
	}
	return nil
}

// DiskModel describes how disks behave. Each node has at most one sync in flight. Records appended in the meantime
// wait for the next sync, which covers all of them.
type DiskModel struct {
	// Write is the delay before appended records reach the disk and their sync begins. Records appended during the
	// delay join the same sync.
	Write Range
	// Sync is how long one sync takes.
	Sync Range
}

func (c *Config[M]) validate() error {
	if err := validateNodeNames(c.Names); err != nil {
		return err
	}
	if err := c.validateHosts(); err != nil {
		return err
	}
	switch {
	case c.Boot == nil:
		return errors.New("netsim: Config.Boot is nil; set it to a function that creates a node")
	case c.End <= 0:
		return errors.New("netsim: Config.End must be positive; the run would stop before it starts")
	case c.End > 1<<60:
		return fmt.Errorf("netsim: Config.End must be at most about 36 years, or simulated times would overflow; got %v", c.End)
	case c.ChaosEnd < 0 || c.ChaosEnd > c.End:
		return fmt.Errorf("netsim: Config.ChaosEnd must be between 0 and Config.End (%v), got %v", c.End, c.ChaosEnd)
	case c.StartWithin < 0:
		return fmt.Errorf("netsim: Config.StartWithin must not be negative, got %v", c.StartWithin)
	case len(c.StartAt) > len(c.Names):
		return fmt.Errorf("netsim: Config.StartAt has %d start times, but there are only %d nodes", len(c.StartAt), len(c.Names))
	case len(c.StartAt) > 0 && (slices.Min(c.StartAt) < 0 || slices.Max(c.StartAt) > c.End):
		return fmt.Errorf("netsim: each time in Config.StartAt must be between 0 and Config.End (%v), got %v", c.End, c.StartAt)
	case !c.Network.Latency.valid() || c.Network.Jitter < 0:
		return errors.New("netsim: Config.Network needs 0 <= Latency.Min <= Latency.Max and 0 <= Jitter")
	case !c.Network.Loss.valid() || !c.Network.Duplicate.valid():
		return fmt.Errorf("netsim: the probabilities Config.Network.Loss and Duplicate must be at most 1, got %v and %v",
			c.Network.Loss, c.Network.Duplicate)
	case !c.Disk.Sync.valid() || !c.Disk.Write.valid():
		return errors.New("netsim: the latency ranges Config.Disk.Sync and Config.Disk.Write must each satisfy 0 <= Min <= Max")
	}
	if !slices.IsSortedFunc(c.Branches, func(a, b Branch) int { return cmp.Compare(a.At, b.At) }) {
		return errors.New("netsim: Config.Branches must be sorted by time")
	}
	if err := c.Clocks.validate(len(c.Names)); err != nil {
		return err
	}
	for i := range c.Links {
		if err := c.Links[i].validate(len(c.Names), c.Encode != nil); err != nil {
			return err
		}
	}
	return c.Schedule.Validate(len(c.Names))
}

func (c *Config[M]) validateHosts() error {
	if extra := max(0, len(c.Names)-MaxNodes); len(c.Hosts) != extra {
		return fmt.Errorf("netsim: there are %d nodes, and each one after the first %d needs an entry in Config.Hosts, which has %d", len(c.Names), MaxNodes, len(c.Hosts))
	}
	for i, host := range c.Hosts {
		if host < NoNode || host >= MaxNodes {
			return fmt.Errorf("netsim: the host of %s must be one of the first %d nodes or NoNode, got %d", c.Names[MaxNodes+i], MaxNodes, host)
		}
	}
	return nil
}
