package survey

import (
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/program/web"
)

// check looks for behavior that would cause false positives. Each check starts from a fresh world, because lists fill
// up.
func (s *surveyor) check() {
	checks := []func(){s.checkInterference, s.checkExpiry, s.checkPagination}
	for i, check := range checks {
		if len(s.pairs) > 0 {
			s.progress("checks", i+1, len(checks))
			s.reset()
			check()
		}
	}
}

// drop excludes a pair from the runs.
func (s *surveyor) drop(p *pair, why string) {
	if slices.Contains(s.pairs, p) {
		s.pairs = slices.DeleteFunc(slices.Clone(s.pairs), func(other *pair) bool { return other == p })
		s.leaveOut(&p.write, why)
	}
}

// checkInterference excludes writes that remove the values of other writes, or replace them only in part. For
// example, an item that is updated at its own URL no longer appears in the list as it was added, which is not data
// loss.
func (s *surveyor) checkInterference() {
	var values []written
	for range 2 {
		for _, p := range s.pairs {
			begin := s.world.Now()
			w, ok := s.writeNext(p)
			s.result.Slowest = max(s.result.Slowest, min(s.world.Now()-begin, netsim.Second))
			if !ok || p.read.Takes {
				continue
			}
			if !s.becomesVisible(w) {
				s.drop(p, s.recordUnreliable(p))
			}
			values = slices.DeleteFunc(values, func(old written) bool { return s.supersedes(w, old) })
			values = append(values, w)
		}
		values = slices.DeleteFunc(values, func(old written) bool { return !slices.Contains(s.pairs, old.pair) })
	}
	s.checkAccounts(values)
}

// supersedes reports whether the earlier value old is gone after the write w, or is expected to be. It drops a pair
// that interferes with the other.
func (s *surveyor) supersedes(w, old written) bool {
	if !slices.Contains(s.pairs, old.pair) {
		return true
	}
	same, visible := old.sameLocation(w), s.isVisible(old)
	other := old.write.Method + " " + old.write.Path
	switch {
	case same && !w.write.Adds && !old.write.Adds:
		if visible {
			s.drop(later(s.pairs, w.pair, old.pair), "it replaces only a part of what another request writes")
		}
		return true
	case !visible, same && !w.write.Adds:
		s.drop(w.pair, "it changes what "+other+" writes")
	case same && !old.write.Adds:
		s.drop(old.pair, "it changes what "+w.write.Method+" "+w.write.Path+" writes")
	}
	return !visible
}

// later returns the pair that was found later.
func later(all []*pair, a, b *pair) *pair {
	if slices.Index(all, a) > slices.Index(all, b) {
		return a
	}
	return b
}

// checkAccounts finds the keys that are private to each account.
func (s *surveyor) checkAccounts(values []written) {
	if !slices.ContainsFunc(s.loginRequests, func(r web.Request) bool { return strings.Contains(r.Body+r.Path, "$client") }) {
		return
	}
	first := s.client
	s.client = &account{number: first.number + 1}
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
	write := func() (values []written) {
		for _, p := range s.pairs {
			if w, ok := s.writeNext(p); ok && !p.read.Takes && s.becomesVisible(w) {
				values = append(slices.DeleteFunc(values, func(old written) bool { return old.sameLocation(w) && !w.write.Adds }), w)
			}
		}
		return values
	}
	values, begin := write(), s.world.Now()
	for age, stayed := netsim.Second/2, netsim.Time(0); age < longest; age, stayed = 2*age, age {
		s.wait(begin + age - s.world.Now())
		values = slices.DeleteFunc(values, func(w written) bool { return !s.isVisible(w) && s.recordExpiry(w.write.About(), stayed) })
		for _, p := range s.pairs {
			if p.read.Takes && p.write.Lasts == 0 && s.staleAfter(p, age) {
				s.recordExpiry(p.write.About(), stayed)
			}
		}
	}
	if values = write(); s.err == nil && len(values) > 0 {
		s.err = s.world.Restart()
		s.checkWarmUp(values)
	}
}

// staleAfter reports whether a read-once value is gone after it has been left unread for age.
func (s *surveyor) staleAfter(p *pair, age netsim.Time) bool {
	w, ok := s.writeNext(p)
	s.wait(age)
	return ok && !s.isVisible(w)
}

// recordExpiry records that the values of key expire some time after stayed. It always returns true.
func (s *surveyor) recordExpiry(key string, stayed netsim.Time) bool {
	for _, p := range s.pairs {
		switch {
		case p.write.About() != key:
		case stayed == 0:
			s.drop(p, "it expires at once")
		default:
			p.write.Lasts = stayed * 3 / 4
		}
	}
	return true
}

// checkWarmUp polls a restarted process until it serves all written values, and records how long that took. If it
// never does, the runs with faults will report the loss.
func (s *surveyor) checkWarmUp(values []written) {
	const longest = 30 * netsim.Second
	s.runLogin()
	begin, lacked := s.world.Now(), false
	for pause := 50 * netsim.Millisecond; s.err == nil && s.world.Now() < begin+longest; pause += pause / 2 {
		before := len(values)
		values = slices.DeleteFunc(values, func(w written) bool {
			resp := s.do(w.at, s.newValue())
			visible := succeeded(resp.Status) && (w.at.Proves || w.write.Shown(resp, w.value))
			lacked = lacked || !visible && w.write.Late == 0 && (succeeded(resp.Status) || resp.Status == http.StatusNotFound)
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
		var all []written
		for range many {
			if w, ok := s.writeNext(p); ok {
				all = append(all, w)
			}
		}
		if p.write.Late > 0 {
			s.wait(Late / 2)
		}
		resp, count := s.do(p.read, s.newValue()), len(all)
		if room := len(slices.DeleteFunc(all, func(w written) bool { return !p.write.Shown(resp, w.value) })); room < count {
			s.limit(key, room)
		}
	}
}

// limit divides the capacity of a list among its writes and the clients.
func (s *surveyor) limit(key string, room int) {
	sharing := slices.DeleteFunc(slices.Clone(s.pairs), func(p *pair) bool { return p.write.About() != key })
	for _, p := range sharing {
		if p.write.Most = room / len(sharing) / max(1, s.Clients); p.write.Most == 0 {
			s.drop(p, fmt.Sprintf("its list shows only %d items", room))
		}
	}
}
