package oracle

import (
	"slices"
	"strings"
)

// A directory listing is checked like any page. A child that it omits shows that all its keys are absent, and one that
// it lists shows only that one of them exists.

// EntryOf returns the entry that stands for a key in a listing: its child if it contains the delimiter, or else itself.
func EntryOf(key, delimiter string) string {
	if before, _, found := strings.Cut(key, delimiter); found && delimiter != "" {
		return before + delimiter
	}
	return key
}

// SetPage sets Listed and Results from the entries of a page that covers c.Keys.
func (c *Call) SetPage(entries []Result) {
	for _, e := range entries {
		c.Listed = append(c.Listed, e.Key)
	}
	for _, key := range c.Keys {
		result := Result{Key: key}
		if i := slices.Index(c.Listed, key); i >= 0 {
			result = entries[i]
			result.Existed = true
		}
		if !c.isInListedChild(key) {
			c.Results = append(c.Results, result)
		}
	}
}

// EndPageAt drops the keys whose entries follow last in the order of a listing, since they belong to the next page.
func (c *Call) EndPageAt(last string, reverse bool) {
	c.Keys = slices.DeleteFunc(slices.Clone(c.Keys), func(key string) bool {
		entry := EntryOf(key, c.Delimiter)
		return entry != last && (entry > last) != reverse
	})
}

func (c *Call) isInListedChild(key string) bool {
	return c.Delimiter != "" && strings.Contains(key, c.Delimiter) && slices.Contains(c.Listed, EntryOf(key, c.Delimiter))
}

// expectedEntries returns the entries of the keys that a read has found, in the order of c.Keys.
func (c *Call) expectedEntries() (entries []string) {
	for _, key := range c.Keys {
		if c.isInListedChild(key) || slices.ContainsFunc(c.Results, func(r Result) bool { return r.Key == key && r.Existed }) {
			entries = append(entries, EntryOf(key, c.Delimiter))
		}
	}
	return slices.Compact(entries)
}

// checkChildren checks that each listed child has a key that may exist. It needs the causal pasts of checkVisibility.
func (a *historyChecker) checkChildren() *Violation {
	for i := range a.Calls {
		c := &a.Calls[i]
		for _, child := range c.Listed {
			explainsChild := func(key string) bool { return EntryOf(key, c.Delimiter) == child && a.mayExistFor(i, key) }
			if c.isInListedChild(child) && !slices.ContainsFunc(c.Keys, explainsChild) {
				return a.violation(ruleStale, i, "listed the child %s, whose keys were never written, or had been deleted or expired", child)
			}
		}
	}
	return nil
}

func (a *historyChecker) mayExistFor(call int, key string) bool {
	e := a.eventOf[call]
	r := valueCheck{historyChecker: a, reader: e, call: &a.Calls[call], key: key, past: e.past}
	findsItAbsent := func(c Call) bool {
		return c.Final && c.Changes == nil && slices.ContainsFunc(c.Results, func(r Result) bool { return r.Key == key && !r.Existed })
	}
	return r.checkKeyMayExist() == nil && !(r.call.Final && slices.ContainsFunc(a.Calls, findsItAbsent))
}
