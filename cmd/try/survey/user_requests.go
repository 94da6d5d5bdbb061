package survey

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/netsim/program/web"
)

// exploreUserRequests classifies the requests that the user specified. All of them join the workload, except those that
// could cause a false positive.
func (s *surveyor) exploreUserRequests() {
	if len(s.Login) > 0 {
		s.setUpAuthentication()
	}
	all := slices.Clone(s.Given)
	for i := range all {
		all[i].Method, all[i].Header = cmp.Or(all[i].Method, http.MethodGet), mergeHeaders(all[i].Header, s.header)
	}
	all = s.extractLoginRequests(all)
	var reads web.Requests
	for _, r := range all {
		if r.Reads() && !slices.Contains(reads, r) {
			reads = append(reads, r)
		}
	}
	for i, r := range all {
		s.reportProgress("requests", i, len(all))
		if r.Method != http.MethodGet && r.Method != http.MethodDelete || r.Method == http.MethodGet && r.Writes() {
			r.As = fmt.Sprint("request", i+1)
			s.exploreUserWrite(r, reads)
		}
	}
	for _, r := range all {
		if r.Method == http.MethodDelete {
			s.attachDelete(r)
		}
	}
	for _, r := range reads {
		s.sendWithValue(r, s.newValue())
		s.others = append(s.others, r)
	}
}

// mergeHeaders returns header with the lines of overrides added. They replace lines with the same name.
func mergeHeaders(header, overrides string) string {
	var b strings.Builder
	for line := range strings.Lines(header) {
		if name, _, _ := strings.Cut(line, ":"); !strings.Contains("\n"+strings.ToLower(overrides), "\n"+strings.ToLower(name)+":") {
			b.WriteString(strings.TrimSuffix(line, "\n") + "\n")
		}
	}
	return b.String() + overrides
}

// extractLoginRequests treats the leading requests as a login if their responses define a placeholder that a later
// header needs. It moves them to s.loginRequests and returns the others.
func (s *surveyor) extractLoginRequests(all web.Requests) web.Requests {
	first := slices.IndexFunc(all, func(r web.Request) bool { return s.client.vars.Unresolved(r.Header) != "" })
	for i := 0; i < first; i++ {
		if all[i].Writes() || all[i].Reads() {
			continue
		}
		if s.sendWithNewValue(all[i]); s.client.vars.Unresolved(all[first].Header) != "" {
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

// exploreUserWrite looks for a part of the user's request r that can hold a unique value, and for a read that returns
// that value.
func (s *surveyor) exploreUserWrite(r web.Request, reads web.Requests) {
	kept, ok := r, false
	for _, form := range placeholderVariants(&r) {
		value, resp := s.sendWithNewValue(form)
		if !isSuccess(resp.Status) {
			continue
		}
		if form.Writes() && s.findReadForWrite(form, value, resp, candidateReadsForUserWrite(&form, reads)) {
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

// candidateReadsForUserWrite returns the requests that may return the value that r wrote, most likely first.
func candidateReadsForUserWrite(r *web.Request, reads web.Requests) web.Requests {
	path, _, _ := strings.Cut(r.Path, "?")
	all := web.Requests{{Method: http.MethodGet, Path: strings.ReplaceAll(path, "$value", "$"+r.As+"_sent"), Header: identityHeaders(r.Header)}}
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

// identityHeaders returns the lines of header that identify the client.
func identityHeaders(header string) string {
	var b strings.Builder
	for line := range strings.Lines(header) {
		name, _, _ := strings.Cut(strings.ToLower(line), ":")
		if (name == "authorization" || name == "cookie" || strings.HasPrefix(name, "x-")) && !idempotencyHeader.MatchString(name) && !strings.Contains(line, "$value") {
			b.WriteString(line)
		}
	}
	return b.String()
}
