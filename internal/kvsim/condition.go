package kvsim

import (
	"fmt"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// condition is the precondition of a planned write.
type condition uint8

const (
	always    condition = iota
	ifNone              // the key has no value
	ifSeen              // it has the value that the client last saw, or none if it saw none
	ifAny               // it has a value
	ifOther             // it has no value, or not the one that the client last saw
	ifDecided           // a transaction that a leaseholder decides, with or without a condition
)

// tagList describes a condition that lists several tags. At most one is the tag of a real value.
type tagList struct {
	Count int // if zero, only the tag of the last seen value is sent
	Place int // position of that tag, from 1; zero if it is not in the list
}

// expectation is the meaning of a condition in terms of values. The rules use it instead of tags.
type expectation struct {
	not   bool   // negates the condition
	any   bool   // the key has any value
	value string // otherwise, the key has this value; "" never matches
}

// Holds implements lab.Condition.
func (e expectation) Holds(value string) bool {
	return (value != "" && (e.any || value == e.value)) != e.not
}

// String implements lab.Condition.
func (e expectation) String() string {
	switch {
	case e.any && e.not:
		return "nothing"
	case e.any:
		return "any value"
	case e.value == "" && e.not:
		return "anything"
	case e.value == "":
		return "a value that was never written"
	case e.not:
		return "anything but " + folded(e.value)
	default:
		return folded(e.value)
	}
}

// fillCondition puts the condition of an operation into its request.
func (c *client) fillCondition(number int32) {
	r := c.run
	plan, f := &r.plan[number], &r.opStates[number]
	if plan.If == always {
		return
	}
	seen, list := c.seen[plan.Key], plan.Tags
	switch {
	case plan.If == ifNone, plan.If == ifSeen && seen == "" && list.Count == 0:
		f.expects = expectation{not: true, any: true}
	case plan.If == ifAny:
		f.expects = expectation{any: true}
	case list.Count > 0 && list.Place == 0:
		f.expects = expectation{not: plan.If == ifOther}
	default:
		f.expects = expectation{not: plan.If == ifOther, value: seen}
	}
	when := core.Condition{Asked: true, Not: f.expects.not}
	if !f.expects.any {
		when.Tags = list.around(wire.TagOf([]byte(seen)))
	}
	r.requests[number].request.If = when
}

// around builds the tag list. Each wrong tag differs from the right one in a single byte.
func (l tagList) around(right wire.Tag) []wire.Tag {
	tags := make([]wire.Tag, max(1, l.Count))
	for i := range tags {
		if tags[i] = right; l.Count > 0 && i+1 != l.Place {
			tags[i][len(right)-1-i%len(right)] ^= byte(1 + i/len(right))
		}
	}
	return tags
}

// tagsForm is the capsule syntax of a tagList. In tags=2/5 the right tag is the second of five.
const tagsForm = "tags=%d/%d"

func (l tagList) word() string {
	if l.Count == 0 {
		return ""
	}
	return fmt.Sprintf(tagsForm, l.Place, l.Count)
}

func parseTags(word string) (l tagList, ok bool) {
	_, err := fmt.Sscanf(word, tagsForm, &l.Place, &l.Count)
	return l, err == nil && word == l.word() && 0 <= l.Place && l.Place <= l.Count && l.Count <= wire.MaxTags
}
