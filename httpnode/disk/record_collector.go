package disk

import "github.com/sequitur-kv/sequitur/core"

// LimitResident makes Restore return the cold forms of records (see core.Record.AppendCold), if the whole records would
// take more than the given memory. Unfinished imports are then always cold. It must be called before Restore.
func (l *Log) LimitResident(bytes int) { l.residentBytes = uint64(bytes) }

// IsWrappedBy reports whether log is another value than l, such as a struct that embeds it. A wrapper may transform the
// records in Append and Restore, which the promoted Read would not undo.
func (l *Log) IsWrappedBy(log any) bool { return log != any(l) }

// slabSize is the size in bytes of the buffers into which records are copied when they are loaded. Allocating each
// record separately would take longer than reading it.
const slabSize = 256 << 10

// recordCollector copies the records that a starting node reads.
type recordCollector struct {
	limit   loadLimit
	budget  uint64 // see LimitResident; 0 for none
	allCold bool   // the whole records have exceeded the budget

	records []core.Record // nil once they exceed limit, from when on they are only counted
	slab    []byte
	forms   coldForms
}

// add copies r. Once the budget is exceeded, the earlier values are dropped too: the keys that are still to come may need
// all of the memory, and nothing is known yet about which values are hot.
func (c *recordCollector) add(r core.Record) {
	if c.budget > 0 && !c.allCold && c.limit.size+uint64(len(r.Value)) > c.budget {
		earlier := c.records
		c.allCold = true
		c.records = earlier[:0]
		c.slab = nil
		c.limit.size = 0
		for _, whole := range earlier {
			c.add(whole)
		}
	}
	isImport := core.SurvivesForget(r.Key)
	if c.allCold || c.budget > 0 && isImport {
		r.Value = c.forms.smallestOf(r)
	}
	if !c.limit.add(r.Value) {
		c.records = nil
		c.allCold = c.budget > 0 // the count must not start again
		return
	}
	size := len(r.Key) + len(r.Value)
	if size > cap(c.slab)-len(c.slab) {
		c.slab = make([]byte, 0, max(size, slabSize/size*size))
	}
	begin := len(c.slab)
	middle := begin + len(r.Key)
	end := begin + size
	c.slab = append(append(c.slab, r.Key...), r.Value...)
	c.records = append(c.records, core.Record{Key: c.slab[begin:middle:middle], Value: c.slab[middle:end:end]})
}

// coldForms is a reusable buffer for the cold form of a record.
type coldForms []byte

// smallestOf returns the cold form of r.Value if it has one, and otherwise r.Value. It is valid until the next call.
func (f *coldForms) smallestOf(r core.Record) []byte {
	*f = r.AppendCold((*f)[:0])
	if len(*f) == 0 {
		return r.Value
	}
	return *f
}
