package unversioned

import "slices"

// Table holds the writes of one key that have no version, and its reads of unknown versions: those that no write has.
type Table struct {
	writes map[string][]int32  // by value; "" has all
	blank  []int32             // the writes without a value, except deletions
	reads  map[string][]int32  // by value: one read of each version; "" has all
	values map[string][]string // by version: the values that were read with it
	seen   map[[2]string]bool  // by version and value
}

// WithWrite adds a write to t, which it allocates if it is nil, and returns t. A deletion is a suspect only for reads
// without a value.
func (t *Table) WithWrite(write int32, value string, deletion bool) *Table {
	if deletion {
		value = ""
	}
	if t == nil {
		t = &Table{writes: map[string][]int32{}, reads: map[string][]int32{}, values: map[string][]string{},
			seen: map[[2]string]bool{}}
	}
	for _, text := range slices.Compact([]string{"", value}) {
		t.writes[text] = append(t.writes[text], write)
	}
	if value == "" && !deletion {
		t.blank = append(t.blank, write)
	}
	return t
}

// AddRead records an acknowledged read or swap that found an unknown version. Its value is "" if it is unknown too.
func (t *Table) AddRead(read int32, version, value string) {
	for _, text := range []string{"", value} {
		if id := [2]string{version, text}; !t.seen[id] {
			t.seen[id], t.reads[text] = true, append(t.reads[text], read)
			if text != "" {
				t.values[version] = append(t.values[version], text)
			}
		}
	}
}

// Match is the result of matching a read. If only Value is set, its version was never written.
type Match struct {
	Value    string  // of the read, or else of the other reads of its version if they agree
	Writes   []int32 // the writes that match
	Suspects []int32 // if none does but the read cannot be refuted: the writes that may have created the version
	Shortage *Shortage
}

// Shortage shows that more versions were read than the writes can have created.
type Shortage struct {
	Value         string // that all of them have, or ""
	Reads, Writes []int32
}

// Match matches a read of an unknown version, after all writes and reads were added.
func (t *Table) Match(version, value string) Match {
	if values := t.values[version]; value == "" && len(values) == 1 {
		value = values[0]
	}
	suffice := func(text string) bool { return len(t.writes[text]) >= max(1, len(t.reads[text])) }
	m := Match{Value: value}
	switch {
	case value != "" && suffice(value):
		m.Writes = t.writes[value]
	case value != "" && t.blank == nil:
		if t.writes[value] != nil {
			m.Shortage = &Shortage{value, t.reads[value], t.writes[value]}
		}
	case !suffice(""):
		m.Shortage = &Shortage{"", t.reads[""], t.writes[""]}
	case t.blank != nil:
		m.Suspects = t.blank
	default:
		m.Suspects = t.writes[""]
	}
	return m
}

// Advice returns how to record a history so that a read can be matched with a suspect, which may be a deletion.
func Advice(deletion bool) string {
	if deletion {
		return "record the version of the deletion, or no version for a read that found nothing"
	}
	return "record the value of writes and reads"
}
