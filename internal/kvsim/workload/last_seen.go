package workload

import (
	"cmp"
	"slices"

	"github.com/sequitur-kv/sequitur/internal/kvsim/oracle"
)

// LastSeen holds the last value and revision of each key that a client knows.
type LastSeen map[string]version

type version struct {
	value    string
	revision uint64 // it may be older than value, or that of a deletion
}

// Fill completes changes with the last known values. It returns nil if one of them is missing.
func (s LastSeen) Fill(planned []oracle.Change) []oracle.Change {
	changes := slices.Clone(planned)
	for i := range changes {
		change := &changes[i]
		seen := s[change.Key].value
		change.Value = cmp.Or(bytesOf(change.Value), change.Value)
		if change.If == oracle.IfRevision {
			change.Revision = max(1, s[change.Key].revision)
		}
		switch {
		case change.Action == oracle.Remove:
			elements := oracle.InsertedElements(seen)
			if len(elements) == 0 {
				return nil
			}
			change.Value = elements[len(elements)-1]
		case seen == "" && change.Key[0] == 'l' && change.If != oracle.Always && change.If != oracle.IfAbsent:
			return nil
		case change.Action == oracle.Put && change.Value == "":
			change.Value = seen
		}
		if change.If == oracle.IfValue && seen == "" {
			change.If = oracle.IfAbsent
		} else if change.If == oracle.IfValue || change.If == oracle.IfLease {
			change.Expected = seen
		}
	}
	return changes
}

// Remember updates the last known values from a response.
func (s LastSeen) Remember(call *oracle.Call) {
	for i, r := range call.Results {
		seen := s[r.Key]
		seen.revision = cmp.Or(r.Revision, seen.revision)
		switch {
		case call.Changes == nil || call.Status == oracle.Failed || r.Value != "" || call.Changes[i].Action == oracle.Delete:
			seen.value = r.Value
		case call.Changes[i].Action == oracle.Put:
			seen.value = call.Changes[i].Value
		}
		s[r.Key] = seen
	}
}
