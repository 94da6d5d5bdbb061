package survey

import (
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/program"
	"github.com/sequitur-kv/sequitur/netsim/program/web"
)

// ruleOutFalsePositives looks for normal behavior of the service that the runs with faults would mistake for data loss.
// Each check starts with an empty service, because earlier checks fill its lists.
func (s *surveyor) ruleOutFalsePositives() {
	checks := []func(){s.checkInterference, s.checkExpiry, s.checkPagination}
	for i, check := range checks {
		if len(s.pairs) > 0 {
			s.Progress("checks", i+1, len(checks))
			s.resetService()
			check()
		}
	}
}

// excludePair removes a write and its read from the workload, and records the reason for the report.
func (s *surveyor) excludePair(p *writeReadPair, reason string) {
	if slices.Contains(s.pairs, p) {
		s.pairs = slices.DeleteFunc(slices.Clone(s.pairs), func(other *writeReadPair) bool { return other == p })
		s.recordExcluded(&p.write, reason)
	}
}

// checkInterference excludes writes that remove the values of other writes, or replace them only in part. For
// example, an item that is updated at its own URL no longer appears in the list as it was added, which is not data
// loss.
func (s *surveyor) checkInterference() {
	var values []writtenValue
	for range 2 {
		for _, p := range s.pairs {
			begin := s.world.Now()
			w, ok := s.writeNewValue(p)
			s.result.Slowest = max(s.result.Slowest, min(s.world.Now()-begin, netsim.Second))
			if !ok || p.read.Takes {
				continue
			}
			if !s.becomesVisible(w) {
				s.excludePair(p, s.recordUnreliable(p))
			}
			values = slices.DeleteFunc(values, func(old writtenValue) bool { return s.supersedes(w, old) })
			values = append(values, w)
		}
		values = slices.DeleteFunc(values, func(old writtenValue) bool { return !slices.Contains(s.pairs, old.writeReadPair) })
	}
	s.markPrivateWrites(values)
}

// supersedes reports whether the earlier value old can no longer be read after the write w, or is expected to be
// overwritten by it. If the two writes interfere with each other, it removes one of them from the workload.
func (s *surveyor) supersedes(w, old writtenValue) bool {
	if !slices.Contains(s.pairs, old.writeReadPair) {
		return true
	}
	same, visible := old.hasSameLocation(w), s.isVisible(old)
	other := old.write.Method + " " + old.write.Path
	switch {
	case same && !w.write.Adds && !old.write.Adds:
		if visible {
			s.excludePair(s.pairs[max(slices.Index(s.pairs, w.writeReadPair), slices.Index(s.pairs, old.writeReadPair))], "it partly overwrites the value of another request")
		}
		return true
	case !visible, same && !w.write.Adds:
		s.excludePair(w.writeReadPair, "it overwrites the values of "+other)
	case same && !old.write.Adds:
		s.excludePair(old.writeReadPair, "it overwrites the values of "+w.write.Method+" "+w.write.Path)
	}
	return !visible
}

// markPrivateWrites logs in as a second user, and marks the writes whose values that user cannot read as private.
// Clients without accounts of their own can still differ in the cookies that they keep.
func (s *surveyor) markPrivateWrites(values []writtenValue) {
	if !slices.ContainsFunc(s.loginRequests, func(r web.Request) bool { return strings.Contains(r.Body+r.Path, "$client") }) {
		withoutCookies := func(w writtenValue) bool { return s.client.vars.Fill(program.Message{Path: w.at.Path}).Header == "" }
		if values = slices.DeleteFunc(slices.Clone(values), withoutCookies); len(values) == 0 {
			return
		}
	}
	first := s.client
	s.client = &clientSession{number: first.number + 1}
	s.runLogin()
	for _, w := range values {
		w.write.Private = w.write.Private || !s.isVisible(w)
	}
	s.client = first
}

// checkExpiry finds values that expire within the length of a run, and values that a restarted process serves only
// after a delay.
func (s *surveyor) checkExpiry() {
	const longest = 160 * netsim.Second
	write := func() (values []writtenValue) {
		for _, p := range s.pairs {
			if w, ok := s.writeNewValue(p); ok && !p.read.Takes && s.becomesVisible(w) {
				values = append(slices.DeleteFunc(values, func(old writtenValue) bool { return old.hasSameLocation(w) && !w.write.Adds }), w)
			}
		}
		return values
	}
	values, begin := write(), s.world.Now()
	for age, stayed := netsim.Second/2, netsim.Time(0); age < longest; age, stayed = 2*age, age {
		s.wait(begin + age - s.world.Now())
		values = slices.DeleteFunc(values, func(w writtenValue) bool { return !s.isVisible(w) && s.recordExpiry(w.write.About(), stayed) })
		for _, p := range s.pairs {
			if p.read.Takes && p.write.Lasts == 0 && s.expiresWithin(p, age) {
				s.recordExpiry(p.write.About(), stayed)
			}
		}
	}
	if values = write(); s.err == nil && len(values) > 0 {
		s.err = s.world.Restart()
		s.measureWarmUp(values)
	}
}

// expiresWithin writes a value that can be read only once, waits for age, and reports whether the value is gone by
// then.
func (s *surveyor) expiresWithin(p *writeReadPair, age netsim.Time) bool {
	w, ok := s.writeNewValue(p)
	s.wait(age)
	return ok && !s.isVisible(w)
}

// recordExpiry records that the values of key expire, and that they were still readable at the age lastSeenAge. It
// always returns true.
func (s *surveyor) recordExpiry(key string, lastSeenAge netsim.Time) bool {
	for _, p := range s.pairs {
		switch {
		case p.write.About() != key:
		case lastSeenAge == 0:
			s.excludePair(p, "it expires at once")
		default:
			p.write.Lasts = lastSeenAge * 3 / 4
		}
	}
	return true
}

// measureWarmUp polls a restarted process until it serves all written values, and records how long that took. If it
// never does, the runs with faults will report the loss.
func (s *surveyor) measureWarmUp(values []writtenValue) {
	const longest = 30 * netsim.Second
	s.runLogin()
	begin, lacked := s.world.Now(), false
	for pause := 50 * netsim.Millisecond; s.err == nil && s.world.Now() < begin+longest; pause += pause / 2 {
		before := len(values)
		values = slices.DeleteFunc(values, func(w writtenValue) bool {
			resp := s.sendWithValue(w.at, s.newValue())
			visible := isSuccess(resp.Status) && (w.at.Proves || w.write.Shown(resp, w.value))
			lacked = lacked || !visible && w.write.Late == 0 && (isSuccess(resp.Status) || resp.Status == http.StatusNotFound)
			return visible
		})
		if lacked && len(values) < before && s.world.Now() > begin+pause {
			s.result.Warms = s.world.Now() - begin
		}
		if len(values) == 0 {
			return
		}
		s.wait(pause)
	}
}

// checkPagination fills each list as a run would. If the list is paginated, clients are limited to the writes that
// fit on its first page.
func (s *surveyor) checkPagination() {
	const many = 90
	checked := map[string]bool{}
	for _, p := range s.pairs {
		key := p.write.About()
		if !p.write.Adds || checked[key] {
			continue
		}
		checked[key] = true
		var all []writtenValue
		for range many {
			if w, ok := s.writeNewValue(p); ok {
				all = append(all, w)
			}
		}
		if p.write.Late > 0 {
			s.wait(Late / 2)
		}
		resp, count := s.sendWithValue(p.read, s.newValue()), len(all)
		if room := len(slices.DeleteFunc(all, func(w writtenValue) bool { return !p.write.Shown(resp, w.value) })); room < count {
			s.limitListWrites(key, room)
		}
	}
}

// limitListWrites limits how often each client may write to the list with the given key, so that all writes together
// fit in the capacity of its first page.
func (s *surveyor) limitListWrites(key string, capacity int) {
	sharing := slices.DeleteFunc(slices.Clone(s.pairs), func(p *writeReadPair) bool { return p.write.About() != key })
	for _, p := range sharing {
		if p.write.Most = capacity / len(sharing) / max(1, s.Clients); p.write.Most == 0 {
			s.excludePair(p, fmt.Sprintf("its list shows only %d items", capacity))
		}
	}
}
