package invariants

import (
	"fmt"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/kvsim/shell"
)

// writeCondition is the precondition of a planned write.
type writeCondition uint8

const (
	unconditional writeCondition = iota
	ifNone                       // the key has no value
	ifSeen                       // it has the value that the client last saw, or none if it saw none
	ifAny                        // it has a value
	ifOther                      // it has no value, or not the one that the client last saw
)

// tagList describes a condition that lists several entity tags (hashes of values). At most one is the tag of a real
// value.
type tagList struct {
	Count int // if zero, only the tag of the last seen value is sent
	Place int // position of that tag, from 1; zero if it is not in the list
}

// valueCondition is a write's condition expressed in terms of values. The rules use it instead of the entity tags that
// the request carries.
type valueCondition struct {
	not   bool   // negates the condition
	any   bool   // the key has any value
	value string // otherwise, the key has this value; "" never matches
}

// Holds implements lab.Condition.
func (e valueCondition) Holds(value string) bool {
	return (value != "" && (e.any || value == e.value)) != e.not
}

// String implements lab.Condition.
func (e valueCondition) String() string {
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
		return "anything but " + shell.CompressPadding(e.value)
	default:
		return shell.CompressPadding(e.value)
	}
}

// fillCondition puts the condition of an operation into its request.
func (c *client) fillCondition(opIndex int32) {
	r := c.run
	plan, f := &r.plan[opIndex], &r.opStates[opIndex]
	if plan.If == unconditional {
		return
	}
	seen, list := c.seen[plan.Key], plan.Tags
	switch {
	case plan.If == ifNone, plan.If == ifSeen && seen == "" && list.Count == 0:
		f.expects = valueCondition{not: true, any: true}
	case plan.If == ifAny:
		f.expects = valueCondition{any: true}
	case list.Count > 0 && list.Place == 0:
		f.expects = valueCondition{not: plan.If == ifOther}
	default:
		f.expects = valueCondition{not: plan.If == ifOther, value: seen}
	}
	when := core.Condition{Asked: true, Not: f.expects.not}
	if !f.expects.any {
		when.Tags = list.buildTags(wire.TagOf([]byte(seen)))
	}
	r.requests[opIndex].If = when
}

// buildTags returns the list of tags, with the correct one at l.Place. Each other tag differs from the correct one in a
// single byte.
func (l tagList) buildTags(correct wire.Tag) []wire.Tag {
	tags := make([]wire.Tag, max(1, l.Count))
	for i := range tags {
		if tags[i] = correct; l.Count > 0 && i+1 != l.Place {
			tags[i][len(correct)-1-i%len(correct)] ^= byte(1 + i/len(correct))
		}
	}
	return tags
}

// tagListFormat is the capsule syntax of a tagList. In tags=2/5 the right tag is the second of five.
const tagListFormat = "tags=%d/%d"

func (l tagList) format() string {
	if l.Count == 0 {
		return ""
	}
	return fmt.Sprintf(tagListFormat, l.Place, l.Count)
}

func parseTags(word string) (l tagList, ok bool) {
	_, err := fmt.Sscanf(word, tagListFormat, &l.Place, &l.Count)
	return l, err == nil && word == l.format() && 0 <= l.Place && l.Place <= l.Count && l.Count <= wire.MaxTags
}
