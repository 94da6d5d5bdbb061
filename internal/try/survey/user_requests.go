package survey

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/internal/try/routes"
	"github.com/sequitur-kv/sequitur/netsim/program"
	"github.com/sequitur-kv/sequitur/netsim/program/web"
)

// exploreUserRequests classifies the requests that the user specified. All of them join the script as they are.
func (s *surveyor) exploreUserRequests() {
	all := slices.Clone(s.Given)
	var reads web.Requests
	for i := range all {
		r := &all[i]
		r.Method = cmp.Or(r.Method, http.MethodGet)
		if s.client.vars.Unresolved(identityHeaders(r.Header)) == "" {
			r.Header = mergeHeaders(r.Header, s.header)
		} else { // the request has credentials of its own, such as those of a second user
			r.Header = mergeHeaders(mergeHeaders(s.header, r.Header), s.Header)
		}
		if !r.Reads() {
			r.As = fmt.Sprint("request", i+1)
		} else if !slices.Contains(reads, *r) {
			reads = append(reads, *r)
		}
	}
	s.markLoginRequests(all)
	for i, r := range all {
		s.Progress("requests", i, len(all))
		s.result.Script = append(s.result.Script, s.bindPlaceholders(r))
		switch {
		case r.Opens:
			s.loginRequests = append(s.loginRequests, r)
			_, resp := s.sendWithNewValue(r)
			s.recordUserResource(r, resp)
		case r.Reads() && r.Captures != "":
			s.sendWithValue(r, s.newValue())
			s.successfulWrites = append(s.successfulWrites, r) // it is repeated after a reset
		case !r.Reads() && r.Method != http.MethodDelete:
			s.exploreUserWrite(r, reads)
		}
	}
	for _, r := range reads {
		s.sendWithValue(r, s.newValue())
		s.others = append(s.others, r)
	}
}

// recordUserResource makes the resource that a user's request creates available to discovered routes.
func (s *surveyor) recordUserResource(r web.Request, resp program.Message) {
	if route := routes.Match(s.Routes, r.Method, r.Path); route != nil && isSuccess(resp.Status) {
		r.Opens = false
		s.recordResource(route, r, s.candidateIDPlaceholders(&r, resp))
	}
}

// attachUserDeletes adds the user's DELETE requests to the workload. It comes last, because it removes resources.
func (s *surveyor) attachUserDeletes() {
	for _, r := range s.Given {
		if r.Header = mergeHeaders(r.Header, s.header); r.Method == http.MethodDelete && !r.Opens && !s.attachDelete(r) {
			s.sendWithValue(r, s.newValue())
			s.recordExcluded(&r, "it does not remove exactly one written value")
		}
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

// markLoginRequests treats the leading requests as a login if their responses define a placeholder that a later header
// needs.
func (s *surveyor) markLoginRequests(all web.Requests) {
	first := slices.IndexFunc(all, func(r web.Request) bool {
		name := s.client.vars.Unresolved(r.Header)
		return name != "" && !slices.ContainsFunc(all, func(other web.Request) bool { return other.Makes(name) })
	})
	for i := 0; i < first; i++ {
		if all[i].Writes() || all[i].Reads() {
			continue
		}
		if s.sendWithNewValue(all[i]); s.client.vars.Unresolved(all[first].Header) == "" {
			for j := range i + 1 {
				all[j].Opens = !all[j].Writes() && !all[j].Reads()
			}
			return
		}
	}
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
		s.recordUserResource(r, resp)
		if form.Writes() && s.pairUserWrite(form, value, resp, reads) {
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

// pairUserWrite pairs a write with the user's reads that return its value, and reports whether there are any. Only if
// there are none does it try to read the path of the write.
func (s *surveyor) pairUserWrite(write web.Request, value int, resp program.Message, reads web.Requests) bool {
	path, _, _ := strings.Cut(write.Path, "?")
	// Prefer reading a new item directly, because its original value disappears from a list when it is updated.
	reads = slices.SortedStableFunc(slices.Values(reads), func(a, b web.Request) int {
		return cmp.Or(strings.Count(b.Path, "$")-strings.Count(a.Path, "$"), pathSimilarity(path, b.Path)-pathSimilarity(path, a.Path))
	})
	before := len(s.pairs)
	if len(reads) == 0 || !s.findReadForWrite(write, value, resp, reads) {
		if s.readReachesOtherRoute(write.Method, path) {
			return false
		}
		if len(reads) > 0 { // the value has had time to appear, which would hide that the write is asynchronous
			value, resp = s.sendWithNewValue(write)
		}
		guess := web.Request{Method: http.MethodGet, Path: strings.ReplaceAll(path, "$value", "$"+write.As+"_sent"), Header: identityHeaders(write.Header)}
		return s.findReadForWrite(write, value, resp, web.Requests{guess})
	}
	for ; len(s.pairs) > before && write.Method == http.MethodPost; before++ { // an order may also appear among the shipments
		paired := collectionName(s.pairs[before].read.Path)
		if reads = slices.DeleteFunc(reads, func(r web.Request) bool { return strings.Contains(r.Path, "$") || collectionName(r.Path) == paired }); len(reads) > 0 {
			value, resp = s.sendWithNewValue(write)
			s.findReadForWrite(write, value, resp, reads)
		}
	}
	return true
}

// collectionName is like resourceName for the path of a request.
func collectionName(path string) string {
	path, _, _ = strings.Cut(path, "?")
	return resourceName(plainPlaceholder.ReplaceAllString(path, ""))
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
