package netsim

// Position identifies a point in a node's log by the number of records appended up to it. Zero stands for the empty
// log, and is always durable.
type Position uint64

// Node is a deterministic state machine. The simulator calls it with one event at a time, and it acts through the
// outbox. It must not retain the outbox, read any other clock, or use randomness other than Boot.Random.
type Node[M any] interface {
	// Start is called each time the node's process starts, before any other method.
	Start(now Clock, out *Outbox[M])
	// Receive handles a message from another node. The receiver may keep or modify the message.
	Receive(now Clock, from NodeID, message M, out *Outbox[M])
	// Wake is called at the time last given to Outbox.WakeAt.
	Wake(now Clock, out *Outbox[M])
}

// Syncer is implemented by nodes that need to be notified when their records become durable.
type Syncer[M any] interface {
	// Synced is called after each sync; all records up to upTo survive a crash.
	// Messages that waited for them have been sent already.
	Synced(now Clock, upTo Position, out *Outbox[M])
}

// Stopper is implemented by nodes that have work to do during a graceful shutdown (see the faults Stop and Replace).
// Other nodes exit immediately.
type Stopper[M any] interface {
	// Stop is called once, when the process is asked to shut down. The node keeps running until it calls Outbox.Exit,
	// in this call or a later one.
	Stop(now Clock, out *Outbox[M])
}

// StateEncoder is implemented by nodes whose state should be included in the hash of the run (World.Digest).
type StateEncoder interface {
	// AppendState appends an encoding of the state to buf and returns it. It must produce equal bytes for equal states,
	// and must not modify the node.
	AppendState(buf []byte) []byte
}

// ProcessEndHandler is implemented by nodes that hold resources which the garbage collector does not free, such as a
// running program.
type ProcessEndHandler interface {
	// End is called when the process ends, through a graceful shutdown, a fault or World.Close. The node receives no
	// more events but may still be inspected.
	End()
}

// ResourceReleaser is implemented by nodes that hold an external resource across restarts, such as a database on a real
// server. After a restart, the new state machine takes the resource over from the previous one (Boot.Crashed).
type ResourceReleaser interface {
	// Release is called by World.Close, even if the node is down.
	Release()
}

// Boot holds the information that a node gets when its process starts or restarts, such as the log on its disk.
type Boot[M any] struct {
	ID NodeID
	// Names holds the names of all nodes, by NodeID. It must not be modified.
	Names []string
	// Count is 0 on the first boot and grows by one with each restart.
	Count int
	// Records is the log in Append order: all durable records, plus any unsynced ones that survived the crash. It is
	// nil after a wipe, and on the first boot unless Config.Stored is set. The node owns it.
	Records [][]byte
	// Position is the position of the last record: len(Records) plus the number of records dropped by
	// Outbox.ForgetRecords.
	Position Position
	// Synced is the log position that the disk had reported durable when the previous process died. It exceeds Position
	// only if a FalseSync fault has lost synced records.
	Synced Position
	// Torn holds the first bytes of a record that a crash left partly written, after the last complete record. A log
	// with checksums ignores it.
	Torn []byte
	// Wiped is true if the disk was erased since the previous process ran.
	Wiped bool
	// Unmounted is true if the disk is the temporary one of an Unmount fault. Wiped is true at the first boot on it.
	Unmounted bool
	// Ended is true if the previous process shut down gracefully, with all its records durable. The records are still
	// missing if the disk was erased afterward.
	Ended bool
	// Crashed is the node's previous state machine as it was when it died, including unsynced changes. It is nil on the
	// first boot and after the disk was wiped. A simulation that does not model disks can use it to decide how much
	// in-memory state survives a restart.
	Crashed Node[M]
	// Random is a new random value for every boot. The node must derive all its randomness from it.
	Random uint64
}
