package httpnode

import (
	"bytes"
	"errors"
	"slices"
	"strconv"
	"strings"

	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// The body of a POST on a key is one change, and that of a write of several keys has a list of them. Unknown members are refused
// here: a misspelled bound or condition must not let a write pass.

const (
	reservedKey = "Key begins with bytes that the store keeps for itself"
	keyActions  = `{"add":1} counts, {"insert":[…],"remove":[…]} changes a set, {"lease":"holder","ttl":10} takes a lease, and PUT writes a value`
)

// leaseOverhead is what the value of a lease has beside its holder, in bytes.
var leaseOverhead = len(wire.LeaseValue(wire.MaxCount, nil))

// draft is a change while its members are read.
type draft struct {
	wire.Change
	terms     *terms // of its request; they get its problems
	action    string // the member that has named the action
	condition string // the member that has named If
}

// member takes a member that says what is done to a counter, a set or a lease; false: it is none of them.
func (d *draft) member(name string, value span) bool {
	switch name {
	case "add":
		d.act("add", wire.Add)
		d.Amount = d.number("add", value, -wire.MaxCount)
	case "min":
		if !value.isNull() {
			d.bounds().Min = d.number("min", value, -wire.MaxCount)
		}
	case "max":
		if !value.isNull() {
			d.bounds().Max = d.number("max", value, -wire.MaxCount)
		}
	case "insert":
		d.Insert = d.elements("insert", value)
	case "remove":
		d.Remove = d.elements("remove", value)
	case "lease":
		d.act("lease", wire.Acquire)
		d.Value = value.compact()
	default:
		return false
	}
	return true
}

// listedMember takes a member of a change in a list, which has no path and no headers of its own.
func (d *draft) listedMember(name []byte, value span) {
	switch string(name) {
	case "key":
		d.takeKey(value)
	case "value":
		d.act("value", wire.Put)
		d.Value = value.text
	case "delete":
		if text := string(value.text); text == "true" {
			d.act("delete", wire.Delete)
		} else if text != "false" && !value.isNull() {
			d.terms.refuse("delete is %.100s; true is expected", text)
		}
	case "ttl":
		if !value.isNull() {
			d.terms.askTTL(string(value.text))
		}
	case "if-match":
		d.depend("if-match", d.tags("if-match", value, false))
	case "if-none-match":
		d.depend("if-none-match", d.tags("if-none-match", value, true))
	case "if-value":
		d.depend("if-value", wire.Condition{Asked: true, Tags: []wire.Tag{wire.TagOf(value.text)}})
	case "if-lease":
		d.Lease = uint64(d.number("if-lease", value, 1))
	default:
		if !d.member(string(name), value) {
			d.terms.refuse("%.100q is no member of a change: there are key, value, ttl, delete, add, min, max, insert, remove, lease, "+
				"if-match, if-none-match, if-value and if-lease", name)
		}
	}
}

func (d *draft) takeKey(value span) {
	var e Entry
	switch err := e.setKey(value); {
	case errors.Is(err, errNoKey):
		d.terms.refuse("key is empty")
	case err != nil:
		d.terms.refuse(`key is %.100s; a string of whole characters is expected, or {"url":"%%FF"} for other bytes`, value.text)
	}
	d.Key = e.Key
}

func (d *draft) act(name string, action wire.Action) {
	if d.Action != 0 && d.Action != action {
		d.terms.refuse("%s and %s are both given; a change does one thing to its key", d.action, name)
	}
	d.Action, d.action = action, name
}

func (d *draft) depend(name string, c wire.Condition) {
	if d.If.Asked {
		d.terms.refuse("%s and %s are both given; one of them is expected", d.condition, name)
	}
	d.If, d.condition = c, name
}

func (d *draft) bounds() *wire.Bounds {
	if d.Bounds == nil {
		d.Bounds = &wire.Bounds{Min: -wire.MaxCount, Max: wire.MaxCount}
	}
	return d.Bounds
}

func (d *draft) number(name string, value span, least int64) int64 {
	n, err := strconv.ParseInt(string(value.text), 10, 64)
	if err != nil || n < least || n > wire.MaxCount {
		d.terms.refuse("%s is %.100s; a whole number from %d to %d is expected, without quotes, point or exponent", name, value.text, least, int64(wire.MaxCount))
	}
	return n
}

func (d *draft) elements(name string, value span) [][]byte {
	if value.isNull() {
		return nil
	}
	if d.act(name, wire.Amend); !value.isArray() {
		d.terms.refuse("%s is %.100s; an array of elements is expected", name, value.text)
		return nil
	}
	return value.elements()
}

// tags reads "*", a tag, or a list of tags. They mean what they mean in a header, and need no quotes.
func (d *draft) tags(name string, value span, not bool) wire.Condition {
	c := wire.Condition{Asked: true, Not: not}
	texts := [][]byte{value.text}
	if value.isArray() {
		texts = value.elements()
	} else if value.isString() && value.str() == "*" {
		return c
	}
	if len(texts) == 0 || len(texts) > wire.MaxTags {
		d.terms.refuse("%s has %d tags; 1 to %d are expected", name, len(texts), wire.MaxTags)
		return c
	}
	for _, text := range texts {
		var quoted string
		if s := (span{text: text}); s.isString() {
			quoted = s.str()
		}
		if quoted != "" && !strings.HasSuffix(quoted, `"`) {
			quoted = `"` + quoted + `"`
		}
		tag, ok := readTag(quoted)
		if !ok || not && tag == foreignTag {
			d.terms.refuse(`%s has %.100s; "*" or tags are expected, as this store gave them`, name, text)
		}
		c.Tags = append(c.Tags, tag)
	}
	return c
}

// finish checks that the members go together. ttl is 0 for none.
func (d *draft) finish(ttl uint32, maxKeyLength int) {
	if d.Action == wire.Delete || d.Action == wire.Check { // the key may be from a time with a higher limit
		maxKeyLength = LargestMaxKeyLength
	}
	switch d.TTL = ttl; {
	case d.Key == "":
		d.terms.refuse("key is missing")
	case len(d.Key) > maxKeyLength:
		d.terms.refuse("Key is too long")
	case shard.IsHidden(d.Key):
		d.terms.refuse(reservedKey)
	case d.Bounds != nil && d.Action != wire.Add:
		d.terms.refuse("min and max bound a sum; add is missing")
	case d.Bounds != nil && d.Bounds.Min > d.Bounds.Max:
		d.terms.refuse("min is %d and max is %d; no sum lies between them", d.Bounds.Min, d.Bounds.Max)
	case d.Action == wire.Acquire && ttl == 0:
		d.terms.refuse("ttl is missing: it says after how many seconds the lease ends")
	case d.Action == wire.Acquire && (d.Lease != 0 || d.If.Asked && !d.If.Not):
		d.terms.refuse("A lease is taken only if its key does not exist, so its condition can never hold; a write of its value renews it")
	case ttl != 0 && d.Action != wire.Put && d.Action != wire.Acquire:
		d.terms.refuse("ttl goes with a value or a lease only; counters and sets do not expire")
	case d.Action == wire.Check && !d.If.Asked && d.Lease == 0:
		d.terms.refuse("Neither an action nor a condition is given")
	}
}

// readChanges reads the list of a write of several keys. A problem goes to t, and names its change.
func readChanges(t *terms, list span, maxKeyLength int) (changes []wire.Change) {
	if !list.isArray() {
		t.refuse(`changes is missing, or no array; {"changes":[{"key":"a","value":1},{"key":"b","delete":true}]} writes two keys`)
		return nil
	}
	texts := list.elements()
	if len(texts) == 0 || len(texts) > wire.MaxChanges {
		t.refuse("changes has %d elements; 1 to %d are expected", len(texts), wire.MaxChanges)
		return nil
	}
	for i, text := range texts {
		d := draft{terms: new(terms)}
		if !bytes.HasPrefix(text, []byte("{")) || scanObject(text, d.listedMember) != nil {
			d.terms.refuse("an object is expected")
		}
		if d.Action == 0 {
			d.Action = wire.Check
		}
		d.finish(d.terms.ttl, maxKeyLength)
		if first := slices.IndexFunc(changes, func(c wire.Change) bool { return c.Key == d.Key }); first >= 0 {
			d.terms.refuse("key %.100q is that of changes[%d] too; a write has each key once", d.Key, first)
		}
		if d.terms.problem != "" {
			t.refuse("changes[%d]: %s", i, d.terms.problem)
			return nil
		}
		changes = append(changes, d.Change)
	}
	return changes
}

// sizeOf is how many bytes the values of some changes have together.
func sizeOf(changes []wire.Change) (size int) {
	for i := range changes {
		c := &changes[i]
		if size += len(c.Value); c.Action == wire.Acquire {
			size += leaseOverhead
		}
		for _, elements := range [...][][]byte{c.Insert, c.Remove} {
			for _, e := range elements {
				size += len(e) + len(",")
			}
		}
	}
	return size
}
