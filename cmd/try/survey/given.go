package survey

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/netsim/program/web"
)

// exploreGiven classifies the requests that the user specified. Clients send all of them that cannot cause a false
// positive.
func (s *surveyor) exploreGiven() {
	if len(s.Login) > 0 {
		s.logIn()
	}
	all := slices.Clone(s.Given)
	for i := range all {
		all[i].Method, all[i].Header = cmp.Or(all[i].Method, http.MethodGet), merged(all[i].Header, s.header)
	}
	all = s.withoutLogin(all)
	var reads web.Requests
	for _, r := range all {
		if r.Reads() && !slices.Contains(reads, r) {
			reads = append(reads, r)
		}
	}
	for i, r := range all {
		s.progress("requests", i, len(all))
		if r.Method != http.MethodGet && r.Method != http.MethodDelete || r.Method == http.MethodGet && r.Writes() {
			r.As = fmt.Sprint("request", i+1)
			s.givenWrite(r, reads)
		}
	}
	for _, r := range all {
		if r.Method == http.MethodDelete {
			s.pairDelete(r)
		}
	}
	for _, r := range reads {
		s.do(r, s.newValue())
		s.others = append(s.others, r)
	}
}

// merged returns header with the lines of more added. They replace lines with the same name.
func merged(header, more string) string {
	var b strings.Builder
	for line := range strings.Lines(header) {
		if name, _, _ := strings.Cut(line, ":"); !strings.Contains("\n"+strings.ToLower(more), "\n"+strings.ToLower(name)+":") {
			b.WriteString(strings.TrimSuffix(line, "\n") + "\n")
		}
	}
	return b.String() + more
}

// withoutLogin treats the leading requests as a login if their responses define a placeholder that a later header
// needs. It moves them to s.loginRequests and returns the others.
func (s *surveyor) withoutLogin(all web.Requests) web.Requests {
	first := slices.IndexFunc(all, func(r web.Request) bool { return s.client.vars.Unresolved(r.Header) != "" })
	for i := 0; i < first; i++ {
		if all[i].Writes() || all[i].Reads() {
			continue
		}
		if s.put(all[i]); s.client.vars.Unresolved(all[first].Header) != "" {
			continue
		}
		var rest web.Requests
		for j, r := range all {
			if r.Opens = j <= i && !r.Writes() && !r.Reads(); r.Opens {
				s.loginRequests = append(s.loginRequests, r)
			} else {
				rest = append(rest, r)
			}
		}
		return rest
	}
	return all
}

// givenWrite looks for the part of r that can carry a value, and for a read that returns it.
func (s *surveyor) givenWrite(r web.Request, reads web.Requests) {
	kept, ok := r, false
	for _, form := range variants(&r) {
		value, resp := s.put(form)
		if !succeeded(resp.Status) {
			continue
		}
		if form.Writes() && s.pairUp(form, value, resp, readersOf(&form, reads)) {
			s.successfulWrites = append(s.successfulWrites, form)
			return
		}
		if !ok {
			kept, ok = form, true
		}
	}
	if ok {
		s.successfulWrites = append(s.successfulWrites, kept)
	}
	kept.Key = kept.Method + " " + kept.Path // reads of this path return the values of other writes
	s.others = append(s.others, kept)
}

// readersOf returns the requests that may return the value that r wrote, most likely first.
func readersOf(r *web.Request, reads web.Requests) web.Requests {
	path, _, _ := strings.Cut(r.Path, "?")
	all := web.Requests{{Method: http.MethodGet, Path: strings.ReplaceAll(path, "$value", "$"+r.As+"_sent"), Header: authorization(r.Header)}}
	for _, other := range reads {
		if other.Path == all[0].Path {
			all[0] = other
		} else {
			all = append(all, other)
		}
	}
	// Prefer reading a new item directly, because its original value disappears from a list when it is updated.
	slices.SortStableFunc(all, func(a, b web.Request) int { return strings.Count(b.Path, "$") - strings.Count(a.Path, "$") })
	return all
}

// authorization returns the lines of header that identify the client.
func authorization(header string) string {
	var b strings.Builder
	for line := range strings.Lines(header) {
		name, _, _ := strings.Cut(strings.ToLower(line), ":")
		if (name == "authorization" || name == "cookie" || strings.HasPrefix(name, "x-")) && !idempotencyHeader.MatchString(name) && !strings.Contains(line, "$value") {
			b.WriteString(line)
		}
	}
	return b.String()
}
