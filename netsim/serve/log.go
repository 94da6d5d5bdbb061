package serve

import (
	"encoding/binary"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/httpnode/disk"
	"github.com/sequitur-kv/sequitur/netsim"
)

// The log is kept in the store's disk format, which holds keyed records and syncs them in atomic batches. A record of the
// machine has the key recordPrefix followed by its position, and a value that begins with a zero byte, since an empty
// value is a deletion.
const (
	stateKey     = "netsim 1 state"
	recordPrefix = "netsim 1 record "
)

// logState is the value of stateKey. Every batch rewrites it.
type logState struct {
	ID       int64
	Boots    int64
	Position netsim.Position // of the last record
	Mono     netsim.Time     // with Wall, the clock at the last batch
	Wall     int64
	Ended    bool
}

// machineLog is the log of a machine. Only the goroutine that runs the machine calls its methods.
type machineLog struct {
	disk  *disk.Log
	state logState

	forgotten netsim.Position // the records up to here are deleted
	durable   netsim.Position
	records   []core.Record // of the next batch
	batches   []batch       // not yet synced
	last      core.Position // of the last batch
	unsynced  int           // bytes

	progress chan struct{} // signals a change of the next two fields
	synced   atomic.Uint64 // a core.Position
	failure  atomic.Pointer[error]

	full      bool
	checkedAt time.Time // when full was determined
}

type batch struct {
	at    core.Position
	upTo  netsim.Position
	bytes int
}

// openLog opens the log of the node id, and returns the machine's records.
func openLog(dir string, id netsim.NodeID, logger *slog.Logger) (*machineLog, [][]byte, error) {
	d, err := disk.Open(dir, disk.Options{Logger: logger})
	if err != nil {
		return nil, nil, fmt.Errorf("serve: %w", err)
	}
	l := &machineLog{disk: d, state: logState{ID: int64(id)}, progress: make(chan struct{}, 1)}
	records, err := l.restore()
	if err == nil && l.state.ID != int64(id) {
		err = fmt.Errorf("it belongs to %s, not %s", nodeName(netsim.NodeID(l.state.ID)), nodeName(id))
	}
	if errors.Is(err, disk.ErrCorrupt) { // its text recommends a flag of kvnode
		err = disk.ErrCorrupt
	}
	if err != nil {
		return nil, nil, errors.Join(fmt.Errorf("serve: cannot use the directory %s: %w", dir, err), d.Close())
	}
	l.durable, l.forgotten = l.state.Position, l.state.Position-netsim.Position(len(records))
	d.Start(func(synced core.Position, err error) {
		if err != nil {
			l.failure.Store(&err)
		} else {
			l.synced.Store(uint64(synced))
		}
		select {
		case l.progress <- struct{}{}:
		default:
		}
	})
	return l, records, nil
}

func (l *machineLog) restore() (records [][]byte, err error) {
	stored, last, err := l.disk.Restore()
	l.last = last
	slices.SortFunc(stored, func(a, b core.Record) int { return slices.Compare(a.Key, b.Key) })
	for _, r := range stored {
		switch key := string(r.Key); {
		case key == stateKey:
			_, err = binary.Decode(r.Value, binary.BigEndian, &l.state)
		case len(key) == len(recordPrefix)+8 && key[:len(recordPrefix)] == recordPrefix:
			records = append(records, r.Value[1:])
		default:
			return nil, errors.New("it holds the data of another program")
		}
	}
	return records, err
}

func recordKey(p netsim.Position) []byte {
	return binary.BigEndian.AppendUint64([]byte(recordPrefix), uint64(p))
}

// append adds a record to the next batch.
func (l *machineLog) append(record []byte) netsim.Position {
	l.state.Position++
	l.records = append(l.records, core.Record{Key: recordKey(l.state.Position), Value: append([]byte{0}, record...)})
	return l.state.Position
}

// forget deletes the records up to upTo in the next batch.
func (l *machineLog) forget(upTo netsim.Position) {
	for l.forgotten < upTo {
		l.forgotten++
		l.records = append(l.records, core.Record{Key: recordKey(l.forgotten)})
	}
}

// write starts the sync of the next batch.
func (l *machineLog) write(now netsim.Clock) {
	l.state.Mono, l.state.Wall = now.Mono, now.Wall
	state, _ := binary.Append(nil, binary.BigEndian, &l.state) // it has a fixed size
	l.last++
	b := batch{at: l.last, upTo: l.state.Position}
	for _, r := range l.records {
		b.bytes += len(r.Key) + len(r.Value)
	}
	l.disk.Append(false, append(l.records, core.Record{Key: []byte(stateKey), Value: state}), l.last)
	l.records, l.batches, l.unsynced = nil, append(l.batches, b), l.unsynced+b.bytes
}

// advance updates l.durable after a signal on l.progress.
func (l *machineLog) advance() error {
	if err := l.failure.Load(); err != nil {
		return fmt.Errorf("serve: %w", *err)
	}
	for synced := core.Position(l.synced.Load()); len(l.batches) > 0 && l.batches[0].at <= synced; l.batches = l.batches[1:] {
		l.durable, l.unsynced = l.batches[0].upTo, l.unsynced-l.batches[0].bytes
	}
	return nil
}

// writeAndWait writes a batch, and waits until it is durable.
func (l *machineLog) writeAndWait(now netsim.Clock) (err error) {
	for l.write(now); len(l.batches) > 0 && err == nil; err = l.advance() {
		<-l.progress
	}
	return err
}

// isFull reports whether the disk is nearly full.
func (l *machineLog) isFull() bool {
	if time.Since(l.checkedAt) > time.Second {
		free, least, err := l.disk.Space()
		l.full, l.checkedAt = err == nil && free < least, time.Now()
	}
	return l.full
}
