package disk

import (
	"encoding/binary"
	"errors"
	"slices"

	"github.com/cockroachdb/pebble/v2"

	"github.com/sequitur-kv/sequitur/core"
)

// The range of the keys for which core.SurvivesForget is true.
var (
	firstImport = []byte("i\x00")
	importsEnd  = []byte("j")
)

// commitGroup holds the records of consecutive Append calls, which are committed as one Pebble batch.
type commitGroup struct {
	forget       bool // discard all earlier records
	keepsImports bool // with forget: except for unfinished imports
	records      []core.Record

	urgentAppends int // the calls that were not postponed

	// If forget is set, earlier holds the records that preceded it, and the position after them. They are committed
	// first, so that they are set aside too: their writes are acknowledged when the group is durable.
	earlier   []core.Record
	earlierAt core.Position
}

// add adds the records of an Append call. previous is the position of the call before it.
func (g *commitGroup) add(forget bool, records []core.Record, previous core.Position) {
	if forget {
		if !g.forget { // otherwise the records belong to an incarnation that was never durable
			g.earlier = g.records
			g.earlierAt = previous
			g.records = nil
		}
		g.forget = true
		g.records = slices.DeleteFunc(g.records, func(r core.Record) bool { return !g.keepsImports || !core.SurvivesForget(r.Key) })
	}
	g.records = append(g.records, records...)
}

// maxSpareRecords is the largest capacity, in records, of a slice that a commitGroup keeps for reuse after a commit.
const maxSpareRecords = 1 << 12

func (g *commitGroup) reset() {
	clear(g.records) // let the GC free the keys and values
	if g.records = g.records[:0]; cap(g.records) > maxSpareRecords {
		g.records = nil
	}
	g.forget = false
	g.earlier = nil
	g.urgentAppends = 0
}

// addToBatch adds the group's records, and the log position after them, to an empty Pebble batch. Records with one-byte
// keys hold node metadata that nearly every Append overwrites, so only the last version of each is added.
func (g *commitGroup) addToBatch(batch *pebble.Batch, position core.Position) (err error) {
	switch {
	case g.forget && g.keepsImports:
		err = errors.Join(batch.DeleteRange(firstRecord, firstImport, nil), batch.DeleteRange(importsEnd, recordsEnd, nil))
	case g.forget:
		err = batch.DeleteRange(firstRecord, recordsEnd, nil)
	}
	var last [256]int
	for i := range g.records {
		if key := g.records[i].Key; len(key) == 1 {
			last[key[0]] = i
		}
	}
	for i := range g.records {
		switch r := &g.records[i]; {
		case len(r.Key) == 1 && last[r.Key[0]] != i:
		case len(r.Value) == 0:
			err = errors.Join(err, batch.Delete(r.Key, nil))
		default:
			err = errors.Join(err, batch.Set(r.Key, r.Value, nil))
		}
	}
	var value [8]byte
	binary.BigEndian.PutUint64(value[:], uint64(position))
	return errors.Join(err, batch.Set(positionKey, value[:], nil))
}
