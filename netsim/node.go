package netsim

// Position is a number of records appended to a node's disk. Zero is the empty
// log, and the position that is always durable.
type Position uint64

// Node is one deterministic state machine of the world. The world calls it, one
// event at a time; it answers into the outbox and must not keep the outbox, read
// another clock or draw other randomness than what it got at boot.
type Node[M any] interface {
	// Start is called once per boot, before anything else.
	Start(now Clock, out *Outbox[M])
	// Receive handles a message. The node owns it from now on.
	Receive(now Clock, from NodeID, message M, out *Outbox[M])
	// Wake is called at the time last given to Outbox.WakeAt.
	Wake(now Clock, out *Outbox[M])
}

// Syncer is implemented by a node that wants to hear when its disk is durable.
type Syncer[M any] interface {
	// Synced is called after each sync; all records up to upTo survive a crash.
	// Messages that waited for them have been sent already.
	Synced(now Clock, upTo Position, out *Outbox[M])
}

// Stopper is implemented by a node that has something to do when its process is to
// end in order (see the faults Stop and Replace). All others end at once.
type Stopper[M any] interface {
	// Stop is called once, when the process is asked to end. The node goes on as
	// before, until it calls Outbox.Exit: in this call, or in a later one.
	Stop(now Clock, out *Outbox[M])
}

// Stater is implemented by a node whose state should be part of the digest.
type Stater interface {
	// AppendState appends an encoding of the state to buf and returns it. Equal
	// states give equal bytes; nothing in the node changes.
	AppendState(buf []byte) []byte
}

// Ender is implemented by a node that holds what the garbage collector does not give
// back, such as a running program.
type Ender interface {
	// End is called when the process is over: it ended in order, a fault ended it, or
	// World.Close was called. The node is not called again, but may still be looked at.
	End()
}

// Releaser is implemented by a node that holds something outside of the world across its
// restarts, such as a database of a real server. Each boot takes it over from Boot.Crashed.
type Releaser interface {
	// Release is called by World.Close, also if the node is down.
	Release()
}

// Boot is what a node finds when its process starts.
type Boot[M any] struct {
	ID NodeID
	// Names are those of all nodes, by NodeID; do not change them.
	Names []string
	// Count is 0 on the first boot and grows by one with each restart.
	Count int
	// Records is the log in the order of Append: all that was durable, and what a
	// crash left of the rest, which nobody was shown. Nil after a wipe, and on the first
	// boot unless Config.Stored says otherwise. The node owns it.
	Records [][]byte
	// Position is that of the last record: the number of Records, and of those before
	// them that were forgotten (Outbox.Forget).
	Position Position
	// Synced is how far the log was durable by the word of the disk when the process
	// before died: beyond Position only if a FalseSync was part of it.
	Synced Position
	// Torn is what a crash left of the record after the last one: some of its bytes,
	// from the front. A log that checks what it reads takes no notice.
	Torn []byte
	// Wiped: the disk was lost since the previous process ran.
	Wiped bool
	// Ended: the previous process ended in order, with all that it had appended
	// durable. Nothing of that is here if the disk was lost since.
	Ended bool
	// Crashed is the previous process as it was when it died, unsynced changes
	// included; nil on the first boot and after a wipe. A world without disks
	// can decide here how much of a memory survives.
	Crashed Node[M]
	// Random is fresh for every boot; derive all randomness of the node from it.
	Random uint64
}
