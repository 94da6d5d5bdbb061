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
	"github.com/sequitur-kv/sequitur/internal/base/bytesvalue"
)

// This file parses changes, which are operations on one key each. The body of a POST on a key is one change, and the
// body of a transaction has a list of them.

const (
	reservedKeyMessage = "Key begins with a prefix that is reserved for system keys"
	keyActionsHint     = `use {"add":1} for a counter, {"insert":[…],"remove":[…]} for a set, {"lease":"holder","ttl":10} for a lease, {"touch":true,"ttl":60} for a new time to live, or PUT to write a value`
)

// leaseOverhead is the size in bytes of the value that represents a lease (a lock with a time to live), excluding the
// name of its holder.
var leaseOverhead = len(wire.LeaseValue(wire.MaxCount, nil))

// parsedChange holds one change of a POST or a transaction while it is being parsed and validated.
type parsedChange struct {
	wire.Change
	opts      *requestOptions // options of the request; also records the first parse error
	action    string          // name of the field that set Action
	condition string          // name of the field that set If

	// These fields point into the request body. They are copied, and split into elements, only after the request has
	// passed the size checks.
	value, insert, remove jsonSpan
}

// parseOperationField parses a field that describes an operation on a counter, set, lease or time to live. It
// returns false for any other field.
func (d *parsedChange) parseOperationField(name string, value jsonSpan) bool {
	switch name {
	case "add":
		d.setAction("add", wire.Add)
		d.Amount = d.parseInteger("add", value, -wire.MaxCount)
	case "min":
		if !value.isNull() {
			d.ensureCounterBounds().Min = d.parseInteger("min", value, -wire.MaxCount)
		}
	case "max":
		if !value.isNull() {
			d.ensureCounterBounds().Max = d.parseInteger("max", value, -wire.MaxCount)
		}
	case "refresh":
		d.Refresh = d.parseBool("refresh", value)
	case "touch":
		if d.parseBool("touch", value) {
			d.setAction("touch", wire.Touch)
		}
	case "insert":
		d.insert = d.checkSetElementArray("insert", value)
		d.opts.checkDepth("insert", value, maxValueDepth)
	case "remove":
		d.remove = d.checkSetElementArray("remove", value)
	case "lease":
		d.setAction("lease", wire.Acquire)
		d.value = value
		d.opts.checkDepth("lease", value, maxValueDepth-1) // the lease's value is an object around it
	default:
		return false
	}
	return true
}

// parseTransactionField parses one JSON field of a change in a transaction. Such a change has its key and conditions
// in the body, whereas a POST on one key has them in the path and the headers.
func (d *parsedChange) parseTransactionField(name []byte, value jsonSpan) {
	if d.opts.problem != "" {
		return
	}
	switch string(name) {
	case "key":
		d.setKey(value)
	case "value":
		d.setAction("value", wire.Put)
		d.value = value
		d.opts.checkDepth("value", value, maxValueDepth)
	case "delete":
		if text := string(value.text); text == "true" {
			d.setAction("delete", wire.Delete)
		} else if text != "false" && !value.isNull() {
			d.opts.recordError("delete must be true, got %.100s", text)
		}
	case "ttl":
		if !value.isNull() {
			d.opts.setTTL(string(value.text))
		}
	case "keep-ttl":
		d.opts.keepTTL = d.parseBool("keep-ttl", value)
	case "if-match":
		d.setCondition("if-match", d.parseETagCondition("if-match", value, false))
	case "if-none-match":
		d.setCondition("if-none-match", d.parseETagCondition("if-none-match", value, true))
	case "if-value":
		d.setCondition("if-value", wire.ValueCondition(value.text))
	case "if-revision":
		d.opts.parseRevisionField(value)
	case "previous":
		d.Previous = d.parseBool("previous", value)
	case "if-lease":
		d.Lease = uint64(d.parseInteger("if-lease", value, 1))
	default:
		if !d.parseOperationField(string(name), value) {
			d.opts.recordError("%.100q is not a field of a change; the fields are key, value, ttl, keep-ttl, refresh, touch, delete, add, min, max, insert, remove, lease, "+
				"previous, if-match, if-none-match, if-value, if-revision and if-lease", name)
		}
	}
}

func (d *parsedChange) setKey(value jsonSpan) {
	var e Entry
	switch err := e.parseKey(value); {
	case errors.Is(err, errNoKey):
		d.opts.recordError("key is empty")
	case err != nil:
		d.opts.recordError(`key is %.100s; it must be a valid Unicode string, or {"url":"%%FF"} for arbitrary bytes`, value.text)
	}
	d.Key = e.Key
}

func (d *parsedChange) setAction(name string, action wire.Action) {
	if d.Action != 0 && d.Action != action {
		d.opts.recordError("%s and %s cannot be combined; a change has at most one action", d.action, name)
	}
	d.Action, d.action = action, name
}

func (d *parsedChange) setCondition(name string, c wire.Condition) {
	if d.If.Asked {
		d.opts.recordError("%s and %s cannot be combined; use one condition", d.condition, name)
	}
	d.If, d.condition = c, name
}

func (d *parsedChange) ensureCounterBounds() *wire.Bounds {
	if d.Bounds == nil {
		d.Bounds = &wire.Bounds{Min: -wire.MaxCount, Max: wire.MaxCount}
	}
	return d.Bounds
}

// parseBool parses a field that is true, false or null.
func (d *parsedChange) parseBool(name string, value jsonSpan) bool {
	text := string(value.text)
	if text != "true" && text != "false" && !value.isNull() {
		d.opts.recordError("%s must be true or false, got %.100s", name, text)
	}
	return text == "true"
}

func (d *parsedChange) parseInteger(name string, value jsonSpan, minValue int64) int64 {
	n, err := strconv.ParseInt(string(value.text), 10, 64)
	if err != nil || n < minValue || n > wire.MaxCount {
		d.opts.recordError("%s is %.100s; it must be an integer from %d to %d, without quotes, decimal point or exponent", name, value.text, minValue, int64(wire.MaxCount))
	}
	return n
}

// checkSetElementArray checks that the value of the field "insert" or "remove" is an array, and returns it. It returns
// an empty span if the value is null or invalid.
func (d *parsedChange) checkSetElementArray(name string, value jsonSpan) jsonSpan {
	if value.isNull() {
		return jsonSpan{}
	}
	if d.setAction(name, wire.Amend); !value.isArray() {
		d.opts.recordError("%s is %.100s; it must be an array of elements", name, value.text)
		return jsonSpan{}
	}
	return value
}

// parseETagCondition parses the value of "if-match" or "if-none-match": "*", an entity tag or a list of entity tags.
// They mean the same as in the HTTP headers, but the quotes inside a tag are optional.
func (d *parsedChange) parseETagCondition(name string, value jsonSpan, negated bool) wire.Condition {
	c := wire.Condition{Asked: true, Not: negated}
	texts := [][]byte{value.text}
	if value.isArray() {
		list := value.asArray()
		if n := list.count(); n == 0 || n > wire.MaxTags {
			d.opts.recordError("%s has %d tags; it must have 1 to %d", name, n, wire.MaxTags)
			return c
		}
		texts = list.elements()
	} else if value.isString() && value.stringValue() == "*" {
		return c
	}
	for _, text := range texts {
		var quoted string
		if s := (jsonSpan{text: text}); s.isString() {
			quoted = s.stringValue()
		}
		if quoted != "" && !strings.HasSuffix(quoted, `"`) {
			quoted = `"` + quoted + `"`
		}
		tag, ok := parseEntityTag(quoted)
		if !ok || negated && tag == foreignTag {
			d.opts.recordError(`%s contains %.100s; it must be the string "*", or tags from the ETag header of a response`, name, text)
		}
		c.Tags = append(c.Tags, tag)
	}
	return c
}

// validate sets the change's time to live, where 0 means none, and checks that its fields are consistent with each
// other. It records any error in d.opts.
func (d *parsedChange) validate(ttl uint32, maxKeyLength int) {
	if d.Action == wire.Delete || d.Action == wire.Check || d.Action == wire.Touch { // the key may have been written under a higher limit
		maxKeyLength = LargestMaxKeyLength
	}
	d.KeepTTL = d.opts.keepTTL && d.Action == wire.Put // an update keeps the expiry time anyway
	d.Revision = d.opts.revision
	switch d.TTL = ttl; {
	case d.Key == "":
		d.opts.recordError("key is missing")
	case len(d.Key) > maxKeyLength:
		d.opts.recordError("Key is too long")
	case shard.IsSystemKey(d.Key):
		d.opts.recordError(reservedKeyMessage)
	case d.IsQueueing() && (ttl != 0 || d.If.Asked || d.Revision != 0):
		d.opts.recordError("%s cannot be combined with ttl or a condition; send those with the request that acquires the lease", d.action)
	case d.Bounds != nil && d.Action != wire.Add:
		d.opts.recordError("min and max require add")
	case d.Bounds != nil && d.Bounds.Min > d.Bounds.Max:
		d.opts.recordError("min (%d) must not exceed max (%d)", d.Bounds.Min, d.Bounds.Max)
	case d.Action == wire.Acquire && ttl == 0:
		d.opts.recordError("ttl is missing: a lease requires a time to live in seconds")
	case d.Action == wire.Acquire && (d.Lease != 0 || d.Revision != 0 || d.If.Asked && !d.If.Not):
		d.opts.recordError("The condition can never hold, because a lease is acquired only if its key does not exist; to renew a lease, write its value")
	case ttl != 0 && (d.Action == wire.Delete || d.Action == wire.Check):
		d.opts.recordError("ttl requires value, add, insert, remove, lease or touch")
	case d.Action == wire.Touch && ttl == 0:
		d.opts.recordError("ttl is missing: touch requires a time to live in seconds")
	case d.opts.keepTTL && (d.Refresh || d.Action != wire.Put && !d.IsUpdate()):
		d.opts.recordError("keep-ttl requires value, add, insert or remove, and cannot be combined with refresh")
	case d.Refresh && (ttl == 0 || !d.IsUpdate()):
		d.opts.recordError("refresh requires ttl, and one of add, insert and remove")
	case d.Previous && d.Action != wire.Put && d.Action != wire.Delete:
		d.opts.recordError("previous requires value or delete")
	case d.Action == wire.Check && !d.If.Asked && d.Lease == 0 && d.Revision == 0:
		d.opts.recordError("A change requires an action or a condition")
	}
}

// parseChanges parses the "changes" array of a transaction. If a change is invalid, it records the error in opts,
// prefixed with the index of the change, and returns nil.
func parseChanges(opts *requestOptions, list jsonSpan, maxKeyLength int) (drafts []parsedChange) {
	if !list.isArray() {
		opts.recordError(`changes is missing or not an array; for example, {"changes":[{"key":"a","value":1},{"key":"b","delete":true}]} writes two keys`)
		return nil
	}
	texts := list.asArray()
	n := texts.count()
	if n == 0 || n > wire.MaxChanges {
		opts.recordError("changes has %d elements; it must have 1 to %d", n, wire.MaxChanges)
		return nil
	}
	drafts = make([]parsedChange, 0, n)
	for i, text := range texts.elements() {
		d := parsedChange{opts: new(requestOptions)}
		if !bytes.HasPrefix(text, []byte("{")) || scanJSONObject(text, d.parseTransactionField) != nil {
			d.opts.recordError("an object is expected")
		}
		if d.Action == 0 {
			d.Action = wire.Check
		}
		d.validate(d.opts.ttl, maxKeyLength)
		if first := slices.IndexFunc(drafts, func(other parsedChange) bool { return other.Key == d.Key }); first >= 0 {
			d.opts.recordError("key %.100q is also in changes[%d]; a transaction may contain each key only once", d.Key, first)
		}
		if d.opts.problem != "" {
			opts.recordError("changes[%d]: %s", i, d.opts.problem)
			return nil
		}
		drafts = append(drafts, d)
	}
	return drafts
}

// valueSize returns the size in bytes of the data in this change, which the caller compares with the maximum value
// size.
func (d *parsedChange) valueSize() int {
	size := d.value.compactSize()
	if d.Action == wire.Acquire {
		size += leaseOverhead
	}
	for _, list := range [...]jsonSpan{d.insert, d.remove} {
		if n := list.compactSize(); n > len("[]") {
			size += n - 1 // count the elements and one comma for each, but not the brackets
		}
	}
	return size
}

// decodedSize returns the sum of valueSize for the changes, except that bytes count without their encoding.
func decodedSize(changes []parsedChange) (total int) {
	for i := range changes {
		size := changes[i].valueSize()
		if changes[i].Action == wire.Put {
			size = min(size, bytesvalue.Size(changes[i].value.text))
		}
		total += size
	}
	return total
}

// copyValues copies the change's value and set elements out of the request body. It reports whether the inserted
// elements fit into a set of maxSetSize bytes.
func (d *parsedChange) copyValues(maxSetSize int) (fits bool) {
	d.Value = d.value.compactCopy()
	if d.Insert, fits = copyElements(d.insert, maxSetSize); fits {
		d.Remove, _ = copyElements(d.remove, math.MaxInt)
	}
	return fits
}

// copyElements returns copies of the elements of a JSON array. ok is false if a set of these elements would exceed
// limit bytes; limit is at least maxSetBytes. Duplicates are removed only from arrays longer than maxSetBytes. Shorter
// arrays stay as they were sent, because a retried write is recognized by a hash of its contents, and that hash must be
// the same in every release.
func copyElements(list jsonSpan, limit int) (elements [][]byte, ok bool) {
	switch size := list.compactSize(); {
	case size <= len("[]"):
		return nil, true
	case size <= maxSetBytes:
		return jsonArray(list.compactCopy()).elements(), true
	default:
		return list.asArray().distinctElements(limit)
	}
}
