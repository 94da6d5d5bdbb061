package httpnode

import "github.com/sequitur-kv/sequitur/core"

// Log makes the records of a machine durable. The node calls it from one goroutine at a time.
type Log interface {
	// Restore returns the records that were durable when the previous process ended. It is called once, before any
	// other method.
	Restore() ([]core.Record, core.Position, error)

	// Start registers the callback advanced, and is called once, after Restore. The log calls advanced when the
	// durable position grows (it never decreases), or when a write fails, which halts the node permanently. advanced
	// must not be called from within Append, which returns the position instead.
	Start(advanced func(core.Position, error))

	// Append queues records as one atomic unit at position, and returns the current durable position. If forget is
	// set, the same unit also discards all earlier records. Positions increase, even across a forget. Append must not
	// block on IO, because every request waits for it. It must not retain the slice records, but may retain the keys
	// and values.
	Append(forget bool, records []core.Record, position core.Position) core.Position

	// Close makes all appended records durable and releases the log's resources. advanced is not called afterwards.
	Close() error
}

// Lazy is a Log that can delay records that no output is waiting for, so that more of them share a sync.
type Lazy interface {
	Log
	// Postpone declares that nothing is waiting for the next Append. Its records may stay in memory for a few
	// milliseconds, until Hurry or an Append without Postpone. It must not block.
	Postpone()
	// Hurry declares that an output is waiting for all appended records. It must not block.
	Hurry()
}

// Replaceable is a Log that can discard damaged contents and start empty.
type Replaceable interface {
	Log
	// Replace is called instead of Start if the records from Restore are damaged. If the log is configured to do so,
	// it moves them aside and the node starts without data. Otherwise it returns an error that explains the options.
	Replace(damage error) error
}

// memoryLog is the log of an in-memory node. It stores nothing and reports every record as durable at once.
type memoryLog struct{}

func (memoryLog) Restore() ([]core.Record, core.Position, error) { return nil, 0, nil }

func (memoryLog) Start(func(core.Position, error)) {}

func (memoryLog) Append(_ bool, _ []core.Record, position core.Position) core.Position {
	return position
}

func (memoryLog) Close() error { return nil }
