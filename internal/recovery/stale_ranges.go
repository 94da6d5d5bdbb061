package recovery

import (
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/internal/base/keylist"
)

// KeyRange is a range of keys. Both bounds are exclusive, as in a listing, and are empty if there is none.
type KeyRange struct {
	Shard string      `json:"shard-id,omitempty"` // "" for all shards
	After keylist.Key `json:"after,omitempty"`
	End   keylist.Key `json:"end,omitempty"`
}

func (r KeyRange) String() string {
	text := "any key"
	if r.Shard != "" {
		text += " of shard " + r.Shard
	}
	if shard.IsSystemKey(string(r.After)) {
		return strings.Replace(text, "key", "transaction or idempotency record", 1) + fmt.Sprintf(" (or key after %q)", r.After[:2])
	}
	var bounds []string
	if r.After != "" {
		bounds = append(bounds, fmt.Sprintf(" after %q", r.After))
	}
	if r.End != "" {
		bounds = append(bounds, fmt.Sprintf(" before %q", r.End))
	}
	return text + strings.Join(bounds, " and")
}

// The keys of the records of versions are in [firstVersion, versionsEnd).
var (
	firstVersion = string(core.VersionRecordKey(""))
	versionsEnd  = string([]byte{firstVersion[0] + 1})
)

// keysOfRecords returns a range with the keys whose records are in [from, end). It is slightly wider where that is needed
// for bounds that are exclusive and can be typed.
func keysOfRecords(from, end string) (r KeyRange) {
	if key, ok := strings.CutPrefix(from, firstVersion); ok {
		_, size := utf8.DecodeLastRuneInString(key)
		r.After = keylist.Key(key[:len(key)-size])
	}
	if key, ok := strings.CutPrefix(end, firstVersion); ok {
		r.End = keylist.Key(key)
		if last, ok := strings.CutSuffix(key, "\x00"); ok {
			r.End = keylist.Key(last + "!")
		}
	}
	return r
}

// describeGap describes the records that r may have lost in g.
func (p *Plan) describeGap(r *replica, g Gap) string {
	if !g.IsInLog() {
		if g.End <= firstVersion || g.From >= versionsEnd {
			return "records of the node itself in " + g.File
		}
		return fmt.Sprintf("%v in %s", keysOfRecords(g.From, g.End), g.File)
	}
	text := "the writes that the node logged"
	before := p.stateBefore(r, g.First).Clock
	if before != 0 {
		text += " from about " + wallTime(before).Format(time.RFC3339Nano)
	}
	after := p.stateAfter(r, g)
	if after == r {
		return text + " until it stopped"
	}
	return text + " until " + wallTime(after.Clock).Format(time.RFC3339Nano)
}

// findStaleRanges reports the ranges in which the gaps may hold writes of a shard that no other disk has. isComplete is
// false if some range is intact on no disk that counts as a replica.
func (p *Plan) findStaleRanges(id string, slots *shard.Set) (isComplete bool) {
	bounds := []string{firstVersion, versionsEnd}
	after := map[*replica][]*replica{} // the state after each gap
	for _, r := range p.replicas {
		for _, g := range r.Gaps {
			bounds = append(bounds, g.From, g.End)
			after[r] = append(after[r], p.stateAfter(r, g))
		}
	}
	bounds = slices.DeleteFunc(bounds, func(key string) bool { return key < firstVersion || key > versionsEnd })
	slices.Sort(bounds)
	bounds = slices.Compact(bounds)

	isComplete = true
	for i, from := range bounds[:len(bounds)-1] {
		isStale := !p.isIntactSomewhere(from, *slots, new(replica))
		isComplete = isComplete && p.hasReplicaAt(from, *slots)
		for _, r := range p.replicas {
			for j, g := range r.Gaps {
				isStale = isStale || g.Contains(from) && !p.isIntactSomewhere(from, slots.Intersect(&r.held), after[r][j])
			}
		}
		if isStale {
			p.Report.addStaleRange(id, from, bounds[i+1])
		}
	}
	return isComplete
}

// hasReplicaAt reports whether each slot has a disk that counts as a replica, and has no gap at a record.
func (p *Plan) hasReplicaAt(key string, slots shard.Set) bool {
	for _, r := range p.replicas {
		if len(r.gapsAt(key)) == 0 {
			slots = slots.Minus(&r.counted)
		}
	}
	return slots.IsEmpty()
}

// isIntactSomewhere reports whether each slot has a current disk that has the writes of state, and no gap at a record.
func (p *Plan) isIntactSomewhere(key string, slots shard.Set, state *replica) bool {
	for _, r := range p.replicas {
		if len(r.gapsAt(key)) == 0 && !r.lagsBehind(state) {
			slots = slots.Minus(&r.current)
		}
	}
	return slots.IsEmpty()
}

// addStaleRange adds the keys of a shard whose records are in [from, end). Each shard's ranges must be added in order.
func (r *Report) addStaleRange(id, from, end string) {
	added := keysOfRecords(from, end)
	added.Shard = id
	if len(r.StaleRanges) > 0 {
		last := &r.StaleRanges[len(r.StaleRanges)-1]
		if last.Shard == id && added.After < last.End {
			last.End = added.End
			return
		}
	}
	r.StaleRanges = append(r.StaleRanges, added)
}

// warnOfStaleRanges names the first ranges.
func (r *Report) warnOfStaleRanges() {
	for _, keys := range r.StaleRanges[:min(len(r.StaleRanges), maxListed)] {
		r.warnOfStaleKeys("%v may be missing, outdated, or back after a deletion", keys)
	}
	if len(r.StaleRanges) > maxListed {
		r.warnOfStaleKeys("the same holds for %d ranges in all; kvnode recover --check --json lists them", len(r.StaleRanges))
	}
}
