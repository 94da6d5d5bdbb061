package httpnode

import "github.com/sequitur-kv/sequitur/core"

// Log is the durable storage for the records that the state machine produces. The node calls it from one goroutine at a
// time.
type Log interface {
	// Restore returns the records that were durable when the previous process ended. It is called once, before any
	// other method. A node that fails before it loads its data calls only Close.
	Restore() ([]core.Record, core.Position, error)

	// Start is called once, after Restore, to register the callback advanced. The log calls it whenever the durable
	// position grows (it never decreases), and when a write fails, which halts the node permanently. Append must not
	// invoke the callback; it returns the durable position instead.
	Start(advanced func(core.Position, error))

	// Append queues records to be written atomically at position, and returns the current durable position. If forget
	// is set, the same atomic write also discards all earlier records. Positions always increase, even after forget.
	// Append must not block on IO, because every request waits for it. It must not retain the records slice, but may
	// retain the keys and values in it.
	Append(forget bool, records []core.Record, position core.Position) core.Position

	// Close makes all appended records durable and releases the log's resources. The callback passed to Start is not
	// called afterwards.
	Close() error
}

// DelayedSyncLog is a Log that can delay writing records while no response or message depends on them, so that one sync
// covers more records.
type DelayedSyncLog interface {
	Log
	// Postpone declares that no response or message depends on the records of the next Append. The log may keep them in
	// memory for a few milliseconds, until Hurry is called or Append is called without Postpone. It must not block.
	Postpone()
	// Hurry asks the log to make all appended records durable soon, because a response or message depends on them. It
	// must not block.
	Hurry()
}

// ReplaceableLog is a Log that can discard damaged contents and start empty.
type ReplaceableLog interface {
	Log
	// Replace is called instead of Start if the records that Restore returned are corrupt. If the log is configured to
	// replace corrupt data, it moves the records aside and the node starts empty. Otherwise it returns an error that
	// tells the operator what to do.
	Replace(damage error) error
}

// recordReader is a Log that can read single records, so that a node need not keep all values in memory. Its Append
// must then keep the records for which core.SurvivesForget is true.
type recordReader interface {
	// Read sets the value of each record to the stored one, or to nil if that is missing or unreadable. It returns the
	// first error. It may block, and is called concurrently with all methods, even after Close.
	Read(records []core.Record) error
}

// isWrapper reports whether log embeds a disk.Log. It may then transform the records, which the inherited methods would
// bypass. Such a Log is not repaired, and ejects values only if Config.Machine.StoreBytes is set.
func isWrapper(log Log) bool {
	inner, ok := log.(interface{ IsWrappedBy(log any) bool })
	return ok && inner.IsWrappedBy(log)
}

// coldStartLog is a recordReader that can leave values on disk when the node starts.
type coldStartLog interface {
	// LimitResident is called before Restore, which may then return the cold forms of records to stay within bytes.
	LimitResident(bytes int)
}

// memoryLog is the log of an in-memory node. It stores nothing and reports every record as durable at once.
type memoryLog struct{}

func (memoryLog) Restore() ([]core.Record, core.Position, error) { return nil, 0, nil }

func (memoryLog) Start(func(core.Position, error)) {}

func (memoryLog) Append(_ bool, _ []core.Record, position core.Position) core.Position {
	return position
}

func (memoryLog) Close() error { return nil }
