package client

import (
	"encoding/json"
	"strconv"
	"time"
)

// Option is what a write is to have. The zero value is nothing.
//
// TTL, AtLeast, AtMost and the conditions concern one key. The other options concern a write as a whole.
type Option struct {
	applyKey   func(*change)
	applyWrite func(*write)
}

func (o Option) addTo(w *write) {
	if o.applyKey != nil {
		w.reject("", "TTL, bounds and conditions belong to one key; give them to Put, Delete, Add, Insert, Remove or Check")
	}
	if o.applyWrite != nil {
		o.applyWrite(w)
	}
}

// TTL has a key deleted after a time, which is rounded up to seconds, unless it is written again.
func TTL(after time.Duration) Option {
	return Option{applyKey: func(c *change) { c.TTL = json.Number(strconv.FormatInt(int64((after-1)/time.Second+1), 10)) }}
}

// AtLeast has an addition made only if the sum is n or more. Else the error is NotMet.
func AtLeast(n int64) Option { return Option{applyKey: func(c *change) { c.Min = &n }} }

// AtMost has an addition made only if the sum is n or less. Else the error is NotMet.
func AtMost(n int64) Option { return Option{applyKey: func(c *change) { c.Max = &n }} }

// IfAbsent has a write made only if the key has no value. Else the error is NotMet.
func IfAbsent() Option { return condition("If-None-Match", "*") }

// IfExists has a write made only if the key has a value. Else the error is NotMet.
func IfExists() Option { return IfMatch("*") }

// IfMatch has a write made only if the key's value has a tag: that of an Entry. Else the error is NotMet.
func IfMatch(tag string) Option { return condition("If-Match", tag) }

func condition(header, value string) Option {
	return Option{applyKey: func(c *change) { c.condition = [2]string{header, value} }}
}

// OnMajority has the answer wait until more than half of the replicas have a write.
func OnMajority() Option { return waitForReplicas("majority") }

// OnAll has the answer wait until all replicas have a write, also those that are down.
func OnAll() Option { return waitForReplicas("all") }

func waitForReplicas(n string) Option { return Option{applyWrite: func(w *write) { w.replicas = n }} }

// Repeatable says that a write may be made twice, and some time apart: nobody else writes this key, or all write the same. Then it
// goes to another node if nobody knows what has become of it, even where no id protects it.
func Repeatable() Option { return Option{applyWrite: func(w *write) { w.repeatable = true }} }

// ID gives a write an id of the caller's in place of a random one: 1 to 255 printable ASCII characters. A later call with the same
// id and changes gets the first answer, also in another process, within the store's repeat window of 5 minutes by default. The
// same id with other changes of the key is Invalid.
//
// Such a write always needs a quorum. Unavailable then says only that this call did nothing.
func ID(id string) Option {
	return Option{applyWrite: func(w *write) { w.id, w.idMode = id, callerID }}
}

// WithoutID has a write sent without an id. It is not repeated if its outcome is Unknown. In return the nodes keep no id in memory,
// and an addition without bounds waits for no quorum. A Put or Delete then leaves the nodes' records readable for releases before 0.4.0.
func WithoutID() Option { return Option{applyWrite: func(w *write) { w.id, w.idMode = "", noID }} }
