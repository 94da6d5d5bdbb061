package main

import (
	"encoding/json"
	"time"

	"github.com/sequitur-kv/sequitur/core/wire"
)

// isLease reports whether value is a lease that a cluster has granted. An import must not write it, because its holder
// may have released it since, and its fencing token would be valid again.
//
// A token is the time of its grant, in 1024ths of a millisecond. That distinguishes a lease from a user's value with
// the same fields, such as a bank account. The margin allows for a cluster whose clocks were wrong.
func isLease(value []byte, now time.Time) bool {
	const tokensPerMillisecond, marginYears = 1024, 10
	if !wire.IsLeaseValue(value) {
		return false
	}
	var fields map[string]json.RawMessage
	var token int64
	if json.Unmarshal(value, &fields) != nil || len(fields) != 2 || fields["holder"] == nil || json.Unmarshal(fields["number"], &token) != nil {
		return false
	}
	granted := time.UnixMilli(token / tokensPerMillisecond)
	return granted.After(now.AddDate(-marginYears, 0, 0)) && granted.Before(now.AddDate(marginYears, 0, 0))
}
