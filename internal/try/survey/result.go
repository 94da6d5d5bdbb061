package survey

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/internal/base/words"
	"github.com/sequitur-kv/sequitur/netsim/program/web"
)

// Trait describes the observed behavior of a request.
type Trait struct {
	Request string `json:"request"`
	Status  int    `json:"status"`
	Meaning string `json:"meaning,omitempty"`
}

// LeftOut is the prefix of Trait.Meaning for a request that is not in Result.Requests.
const LeftOut = "left out: "

func (s *surveyor) recordExcluded(r *web.Request, reason string) {
	s.result.Traits = append(s.result.Traits, Trait{r.String(), s.status[requestKey(r)], LeftOut + reason})
}

// buildResult fills in s.result with the workload and a description of each request.
func (s *surveyor) buildResult() {
	left := s.result.Traits
	s.result.Traits = nil
	for _, r := range s.loginRequests {
		s.addToWorkload(r, "login or setup")
	}
	for _, p := range s.pairs {
		private := slices.ContainsFunc(s.pairs, func(other *writeReadPair) bool { return other.write.About() == p.write.About() && other.write.Private })
		p.write.Private, p.read.Private = private, private
		text := describeWrite(&p.write)
		if p.read.Proves && len(s.pairs) > 1 { // password hashing would dominate a run
			p.write.Most = 2
		}
		if s.addToWorkload(p.write, text); s.isGuess(p) {
			s.result.Guessed = append(s.result.Guessed, p.write.As)
		}
		if p.removal != nil {
			p.removal.Private = private
			s.addToWorkload(*p.removal, "removes")
		}
	}
	for _, p := range s.pairs {
		if p.list != nil && p.list.Path == p.read.Path {
			p.read.Lists = p.list.Lists
		}
		s.addToWorkload(p.read, map[bool]string{false: "returns the written value", true: "returns the value only once"}[p.read.Takes])
	}
	for _, p := range s.pairs {
		if p.list != nil {
			p.list.Key = "the list " + p.list.Path
			s.addToWorkload(*p.list, "lists each item once")
		}
	}
	s.addPrerequisites()
	for _, r := range s.others {
		if r.Reads() {
			r.Key = "the read " + r.Path
		}
		s.addToWorkload(r, "not used to detect lost writes")
	}
	s.distinguishByHeaders()
	for _, t := range left {
		if !slices.ContainsFunc(s.result.Traits, func(other Trait) bool { return other.Request == t.Request }) {
			s.result.Traits = append(s.result.Traits, t)
		}
	}
}

// addPrerequisites adds the writes that create resources on which other requests depend, even though no read returns
// their values.
func (s *surveyor) addPrerequisites() {
	for _, maker := range slices.Backward(s.successfulWrites) {
		needs := func(r web.Request) bool {
			path, _, _ := strings.Cut(maker.Path, "?")
			return slices.ContainsFunc(plainPlaceholder.FindAllString(r.Path+" "+r.Header+" "+r.Body, -1), maker.Makes) ||
				len(path) > 1 && r.Writes() && strings.HasPrefix(r.Path, strings.TrimSuffix(path, "/")+"/")
		}
		if !slices.ContainsFunc(s.others, func(r web.Request) bool { return r.As == maker.As }) && slices.ContainsFunc(s.result.Requests, needs) && !slices.ContainsFunc(s.result.Requests, func(r web.Request) bool { return r.As == maker.As }) {
			maker.Key = maker.Method + " " + maker.Path
			s.addToWorkload(maker, "creates a resource for other requests")
		}
	}
}

// addToWorkload adds r to the requests that clients send, unless it is already there.
func (s *surveyor) addToWorkload(r web.Request, description string) {
	for i := range s.result.Requests {
		if known := &s.result.Requests[i]; requestKey(known) == requestKey(&r) && known.Opens == r.Opens && (r.Reads() || known.As == r.As && known.Key == r.Key) {
			known.Lists = cmp.Or(known.Lists, r.Lists)
			return
		}
	}
	s.result.Requests = append(s.result.Requests, r)
	s.result.Traits = append(s.result.Traits, Trait{r.String(), s.status[requestKey(&r)], description})
}

// distinguishByHeaders appends the header to the description of requests that differ only in their headers.
func (s *surveyor) distinguishByHeaders() {
	for i, r := range s.result.Requests {
		if slices.ContainsFunc(s.result.Requests, func(other web.Request) bool { return other.String() == r.String() && other.Header != r.Header }) {
			s.result.Traits[i].Request += " (" + strings.ReplaceAll(strings.TrimSpace(r.Header), "\n", ", ") + ")"
		}
	}
}

// describeWrite describes the behavior of a write.
func describeWrite(r *web.Request) string {
	text := "writes"
	if r.Adds {
		text = "adds"
	}
	if r.Late > 0 {
		text += ", asynchronously"
	}
	if r.Repeats {
		text += ", idempotently"
	}
	if r.Lasts > 0 {
		text += ", for " + words.FormatDuration(r.Lasts.Duration()) + " or more"
	}
	if r.Most > 0 {
		text += fmt.Sprintf(", %s per client because the list is paginated", words.Counted(r.Most, "time"))
	}
	return text
}
