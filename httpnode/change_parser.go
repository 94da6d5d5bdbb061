package httpnode

import (
	"bytes"
	"errors"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// The body of a POST on a key is one change, and the body of a transaction has a list of changes. Unknown members are
// rejected here, so that a misspelled bound or condition cannot let a write through.

const (
	reservedKey = "Key begins with a prefix that is reserved for system keys"
	keyActions  = `use {"add":1} for a counter, {"insert":[…],"remove":[…]} for a set, {"lease":"holder","ttl":10} for a lease, or PUT to write a value`
)

// leaseOverhead is the size in bytes of a lease value, excluding the holder.
var leaseOverhead = len(wire.LeaseValue(wire.MaxCount, nil))

// changeDraft is a change that is being parsed.
type changeDraft struct {
	wire.Change
	opts      *requestOptions // of the request; collects errors
	action    string          // name of the member that set Action
	condition string          // name of the member that set If

	// These alias the body. They are copied and split only when the request is known to be within its limits.
	value, insert, remove span
}

// member parses a member that describes an operation on a counter, set or lease. It returns false for any other
// member.
func (d *changeDraft) member(name string, value span) bool {
	switch name {
	case "add":
		d.setAction("add", wire.Add)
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
		d.insert = d.list("insert", value)
	case "remove":
		d.remove = d.list("remove", value)
	case "lease":
		d.setAction("lease", wire.Acquire)
		d.value = value
	default:
		return false
	}
	return true
}

// listedMember parses a member of a change in a transaction. Such a change carries its key and conditions in the
// body, since it has no path or headers.
func (d *changeDraft) listedMember(name []byte, value span) {
	if d.opts.problem != "" {
		return
	}
	switch string(name) {
	case "key":
		d.setKey(value)
	case "value":
		d.setAction("value", wire.Put)
		d.value = value
	case "delete":
		if text := string(value.text); text == "true" {
			d.setAction("delete", wire.Delete)
		} else if text != "false" && !value.isNull() {
			d.opts.reject("delete must be true, got %.100s", text)
		}
	case "ttl":
		if !value.isNull() {
			d.opts.setTTL(string(value.text))
		}
	case "if-match":
		d.setCondition("if-match", d.tags("if-match", value, false))
	case "if-none-match":
		d.setCondition("if-none-match", d.tags("if-none-match", value, true))
	case "if-value":
		d.setCondition("if-value", wire.Condition{Asked: true, Tags: []wire.Tag{wire.TagOf(value.text)}})
	case "if-lease":
		d.Lease = uint64(d.number("if-lease", value, 1))
	default:
		if !d.member(string(name), value) {
			d.opts.reject("%.100q is not a field of a change; the fields are key, value, ttl, delete, add, min, max, insert, remove, lease, "+
				"if-match, if-none-match, if-value and if-lease", name)
		}
	}
}

func (d *changeDraft) setKey(value span) {
	var e Entry
	switch err := e.setKey(value); {
	case errors.Is(err, errNoKey):
		d.opts.reject("key is empty")
	case err != nil:
		d.opts.reject(`key is %.100s; it must be a valid Unicode string, or {"url":"%%FF"} for arbitrary bytes`, value.text)
	}
	d.Key = e.Key
}

func (d *changeDraft) setAction(name string, action wire.Action) {
	if d.Action != 0 && d.Action != action {
		d.opts.reject("%s and %s cannot be combined; a change has at most one action", d.action, name)
	}
	d.Action, d.action = action, name
}

func (d *changeDraft) setCondition(name string, c wire.Condition) {
	if d.If.Asked {
		d.opts.reject("%s and %s cannot be combined; use one condition", d.condition, name)
	}
	d.If, d.condition = c, name
}

func (d *changeDraft) bounds() *wire.Bounds {
	if d.Bounds == nil {
		d.Bounds = &wire.Bounds{Min: -wire.MaxCount, Max: wire.MaxCount}
	}
	return d.Bounds
}

func (d *changeDraft) number(name string, value span, least int64) int64 {
	n, err := strconv.ParseInt(string(value.text), 10, 64)
	if err != nil || n < least || n > wire.MaxCount {
		d.opts.reject("%s is %.100s; it must be an integer from %d to %d, without quotes, decimal point or exponent", name, value.text, least, int64(wire.MaxCount))
	}
	return n
}

// list checks the value of insert or remove.
func (d *changeDraft) list(name string, value span) span {
	if value.isNull() {
		return span{}
	}
	if d.setAction(name, wire.Amend); !value.isArray() {
		d.opts.reject("%s is %.100s; it must be an array of elements", name, value.text)
		return span{}
	}
	return value
}

// tags parses "*", a tag or a list of tags. They have the same meaning as in a header, but the inner quotes are
// optional.
func (d *changeDraft) tags(name string, value span, not bool) wire.Condition {
	c := wire.Condition{Asked: true, Not: not}
	texts := [][]byte{value.text}
	if value.isArray() {
		list := value.array()
		if n := list.count(); n == 0 || n > wire.MaxTags {
			d.opts.reject("%s has %d tags; it must have 1 to %d", name, n, wire.MaxTags)
			return c
		}
		texts = list.elements()
	} else if value.isString() && value.str() == "*" {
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
			d.opts.reject(`%s contains %.100s; it must be the string "*", or tags from the ETag header of a response`, name, text)
		}
		c.Tags = append(c.Tags, tag)
	}
	return c
}

// finish checks that the members are consistent with each other. A ttl of 0 means none.
func (d *changeDraft) finish(ttl uint32, maxKeyLength int) {
	if d.Action == wire.Delete || d.Action == wire.Check { // the key may have been written under a higher limit
		maxKeyLength = LargestMaxKeyLength
	}
	switch d.TTL = ttl; {
	case d.Key == "":
		d.opts.reject("key is missing")
	case len(d.Key) > maxKeyLength:
		d.opts.reject("Key is too long")
	case shard.IsHidden(d.Key):
		d.opts.reject(reservedKey)
	case d.Bounds != nil && d.Action != wire.Add:
		d.opts.reject("min and max require add")
	case d.Bounds != nil && d.Bounds.Min > d.Bounds.Max:
		d.opts.reject("min (%d) must not exceed max (%d)", d.Bounds.Min, d.Bounds.Max)
	case d.Action == wire.Acquire && ttl == 0:
		d.opts.reject("ttl is missing: a lease requires a time to live in seconds")
	case d.Action == wire.Acquire && (d.Lease != 0 || d.If.Asked && !d.If.Not):
		d.opts.reject("The condition can never hold, because a lease is acquired only if its key does not exist; to renew a lease, write its value")
	case ttl != 0 && d.Action != wire.Put && d.Action != wire.Acquire:
		d.opts.reject("ttl applies only to a value or a lease; counters and sets do not expire")
	case d.Action == wire.Check && !d.If.Asked && d.Lease == 0:
		d.opts.reject("A change requires an action or a condition")
	}
}

// readChanges parses the changes of a transaction. It reports an error to t, prefixed with the index of the change.
func readChanges(t *requestOptions, list span, maxKeyLength int) (drafts []changeDraft) {
	if !list.isArray() {
		t.reject(`changes is missing or not an array; for example, {"changes":[{"key":"a","value":1},{"key":"b","delete":true}]} writes two keys`)
		return nil
	}
	texts := list.array()
	n := texts.count()
	if n == 0 || n > wire.MaxChanges {
		t.reject("changes has %d elements; it must have 1 to %d", n, wire.MaxChanges)
		return nil
	}
	drafts = make([]changeDraft, 0, n)
	for i, text := range texts.elements() {
		d := changeDraft{opts: new(requestOptions)}
		if !bytes.HasPrefix(text, []byte("{")) || scanObject(text, d.listedMember) != nil {
			d.opts.reject("an object is expected")
		}
		if d.Action == 0 {
			d.Action = wire.Check
		}
		d.finish(d.opts.ttl, maxKeyLength)
		if first := slices.IndexFunc(drafts, func(other changeDraft) bool { return other.Key == d.Key }); first >= 0 {
			d.opts.reject("key %.100q is also in changes[%d]; a transaction may contain each key only once", d.Key, first)
		}
		if d.opts.problem != "" {
			t.reject("changes[%d]: %s", i, d.opts.problem)
			return nil
		}
		drafts = append(drafts, d)
	}
	return drafts
}

// size returns how many bytes of the change count against the value size limit.
func (d *changeDraft) size() int {
	size := d.value.size()
	if d.Action == wire.Acquire {
		size += leaseOverhead
	}
	for _, list := range [...]span{d.insert, d.remove} {
		if n := list.size(); n > len("[]") {
			size += n - 1 // each element with a comma
		}
	}
	return size
}

// decode copies the value and the elements out of the body. It reports whether the inserted elements fit into a set of
// maxSetSize bytes.
func (d *changeDraft) decode(maxSetSize int) (fits bool) {
	d.Value = d.value.compact()
	if d.Insert, fits = elementsOf(d.insert, maxSetSize); fits {
		d.Remove, _ = elementsOf(d.remove, math.MaxInt)
	}
	return fits
}

// elementsOf copies the elements of a list, unless they need a set of more than limit bytes. The limit is at least
// maxSetBytes. Only a list longer than that is deduplicated. Shorter ones stay as they were sent, because the
// fingerprint of an idempotent write must be the same in every release.
func elementsOf(list span, limit int) (elements [][]byte, ok bool) {
	switch size := list.size(); {
	case size <= len("[]"):
		return nil, true
	case size <= maxSetBytes:
		return array(list.compact()).elements(), true
	default:
		return list.array().distinct(limit)
	}
}
