package watch

import (
	"context"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// Node is the node at which a hub runs. Its methods are called concurrently.
type Node interface {
	// Configuration returns the configuration in force, or nil before bootstrap or if the node is not running.
	Configuration() *view.Configuration

	// NotServingReason returns the reason why the node is not serving, or "" if it is.
	NotServingReason() string

	// TimeSincePeerContact returns how long the node has been out of contact with the cluster. majoritySilence is the
	// time since it last heard from a majority of the members, counting itself. shardSilence is the time since it last
	// heard from any replica of a shard, for the shard where that is longest.
	TimeSincePeerContact() (majoritySilence, shardSilence time.Duration)

	// TimeSinceQuorumContact returns the time since the node last heard from a majority of the members or of the owners
	// of a shard, whichever is shorter. Until then, it was not cut off from that shard's writes.
	TimeSinceQuorumContact(shard.ID) time.Duration

	// Submit returns the state machine's response to a request, once everything that it reveals is durable. The status
	// is zero if there is no response in time.
	Submit(ctx context.Context, request core.Request, timeout time.Duration) core.Response

	// PauseTombstoneCollection makes the whole cluster keep new tombstones until resume is called.
	PauseTombstoneCollection() (resume func())
}

// Client is the connection to the receiver of a watcher's events.
type Client interface {
	// Send writes and flushes an event. It returns false if the client has disconnected, stopped reading or lost its
	// permission. It must not modify the entries, whose keys and values other watchers share.
	Send(Event) bool

	// TimeSinceLastWrite returns the time since the last write to the connection began, or a very long time before the
	// first. A large event takes several writes. It may be called during Send.
	TimeSinceLastWrite() time.Duration

	// Abort makes the current Send and all later ones fail. It may be called during Send.
	Abort()
}

// Event is a batch of writes for a client.
type Event struct {
	Entries []wire.Entry
	All     bool // the event begins a snapshot of all watched keys

	// More is true if the entries may causally depend on those of the next events. The client must not resume from
	// such an event, so the remaining fields are zero.
	More bool

	ID        string    // for Query.LastEventID
	Token     string    // covers the entries and absences of all events so far, and their causes
	AsOf      time.Time // the client has been sent all writes before this time
	Heartbeat bool      // the event has no entries, and neither begins a snapshot nor completes earlier events
}
