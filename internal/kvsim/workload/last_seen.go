package workload

import (
	"slices"

	"github.com/sequitur-kv/sequitur/internal/kvsim/oracle"
)

// LastSeen holds the last value of each key that a client knows.
type LastSeen map[string]string

// Fill completes changes with the last known values. It returns nil if one of them is missing.
func (s LastSeen) Fill(planned []oracle.Change) []oracle.Change {
	changes := slices.Clone(planned)
	for i := range changes {
		change := &changes[i]
		seen := s[change.Key]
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
		switch {
		case call.Changes == nil || call.Status == oracle.Failed || r.Value != "" || call.Changes[i].Action == oracle.Delete:
			s[r.Key] = r.Value
		case call.Changes[i].Action == oracle.Put:
			s[r.Key] = call.Changes[i].Value
		}
	}
}
