package core

import (
	"time"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// peer is what is known of another member.
type peer struct {
	epoch    uint64          // of the newest configuration that it is known to have
	handed   time.Duration   // when it may be handed a configuration again
	have     causal.Coverage // the last durable one it told
	lastHave causal.Coverage // the one before
	copied   uint64          // keys, by full copies since the last reshard began
	toCopy   uint64
	full     bool          // its disk is full: it would not take a write
	heard    bool          // it has told what follows
	restores bool          // it has keys from a backup that are not in the store yet
	stopping bool          // its process is about to end: it takes nothing more
	parted   bool          // it knows the same of this node, and waits for no answer
	stopsAt  time.Duration // when it was heard to stop
	doubted  bool          // it was heard again after it had stopped, and has sent no notice since

	knows   bool       // it has had a notice of this process
	notices bool       // it sends notices, which earlier releases do not
	latest  wire.Stamp // of its last one
	final   wire.Stamp // of the last one of a process that has stopped, once another one has followed
	noticed bool       // it has told what follows
	clock   int64      // its wall clock, as what is to be added to the monotonic clock here, in milliseconds
	stamp   wire.Stamp // the same of its stamps
	gave    shard.Set  // slots that it gave all it has of, in this epoch

	asks      int // answers to it that asked for the time, in the interval that ends then
	asksUntil time.Duration

	said    *wire.Holdings // the last one of this epoch; nil: none
	stale   bool           // and from before this node stood still
	ready   bool           // it makes no writes under old times any more
	told    time.Duration  // when it last told what it holds, and so that it runs this release; 0: never
	earlier bool           // it runs a release that does not tell what it holds when it is asked
	asked   time.Duration  // when it was last asked for what it holds
	silent  bool           // and has not answered since
}

// sibling is a member that holds some of the same slots.
type sibling struct {
	member int
	slots  shard.Set // in common
	serves shard.Set // of them, those that it serves
}
