package try

import (
	"errors"
	"fmt"
	"net/http"
	"slices"

	"github.com/sequitur-kv/sequitur/internal/try/survey"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
	"github.com/sequitur-kv/sequitur/netsim/program/web"
)

// A workload holds the requests of the simulated clients, and what the trial requests have shown about them. The
// responses to its Requests are checked for lost and duplicate writes. Until the trial requests have succeeded, these
// are the user's requests. After the dry run, the workload does not change.
type workload survey.Result

// pace returns the delay between requests that avoids the service's rate limit.
func (w *workload) pace() netsim.Time {
	if w.Limited {
		return netsim.Second
	}
	return 0
}

// readableWrites returns the writes of the workload whose values one of its reads returns.
func (w *workload) readableWrites() web.Requests {
	return slices.DeleteFunc(slices.Clone(w.Requests), func(write web.Request) bool {
		return !slices.ContainsFunc(w.Requests, func(r web.Request) bool {
			return (write.Writes() || write.Proves) && r.Reads() && r.About() == write.About()
		})
	})
}

// forFaultGroup returns the requests for runs with the faults of g. If those faults make clocks jump, it
// shortens the time for which each written value must remain readable, because the value may expire early.
func (w *workload) forFaultGroup(g faultGroup) web.Requests {
	const jump = 30 * netsim.Second // several jumps can add up
	requests := slices.Clone(w.Requests)
	for i := range requests {
		if r := &requests[i]; r.Lasts > 0 && slices.Contains(g.kinds, netsim.Jump) {
			r.Lasts = max(1, r.Lasts-jump)
		}
	}
	return requests
}

// adjustAfterFailedRead handles a read that failed its check in a run without faults. It weakens the checks for
// the key of that read, or removes the key's requests from the workload. It reports whether another dry run should
// follow.
func (w *workload) adjustAfterFailedRead(read web.Request, f *lab.Failure, fromUser bool) (changed bool) {
	about := func(r web.Request) bool { return r.About() == read.About() && !r.Opens }
	guessed := func(r web.Request) bool { return about(r) && r.Writes() && slices.Contains(w.Guessed, r.As) }
	if f.Name != web.DuplicateWrite && !fromUser && slices.ContainsFunc(w.Requests, guessed) {
		if slices.ContainsFunc(w.Requests, func(r web.Request) bool { return about(r) && r.Writes() && !guessed(r) }) {
			return w.remove(guessed, "no read returns its value") // the other writes may pass without them
		}
		return w.remove(about, "no read returns its value")
	}
	for i := range w.Requests {
		r := &w.Requests[i]
		switch {
		case f.Name == web.DuplicateWrite && r.As == read.Lists && r.Repeats:
			return false // the service guarantees idempotency
		case f.Name == web.DuplicateWrite && !fromUser && *r == read:
			r.Lists, changed = "", true
		case f.Name == web.WrongAnswer && about(*r) && r.Writes() && r.Late == 0:
			r.Late, changed = survey.Late, true
		}
	}
	if changed || fromUser {
		return changed
	}
	w.Stale = w.Stale || read.Lists == ""
	w.Doubts = append(w.Doubts, f.Headline())
	return w.remove(about, "the read misses a write, even without faults")
}

// remove removes the selected requests, and records why in their traits. It reports whether any write is
// left.
func (w *workload) remove(selected func(web.Request) bool, why string) bool {
	for i, described := range w.Traits {
		if slices.ContainsFunc(w.Requests, func(r web.Request) bool { return selected(r) && r.String() == described.Request }) {
			w.Traits[i].Meaning = survey.LeftOut + why
		}
	}
	w.Requests = slices.DeleteFunc(w.Requests, selected)
	return slices.ContainsFunc(w.Requests, func(r web.Request) bool { return r.Writes() })
}

// needsReadBack reports whether a write that cannot be read back reliably leaves the verdict undecided. A guessed list
// may be a ranking or a sample, so it does not outweigh a search for races.
func (w *workload) needsReadBack(named, raced web.Requests) bool {
	return len(raced) == 0 || w.Stale || slices.ContainsFunc(named, func(r web.Request) bool { return r.Reads() })
}

// unreadableWriteMessage describes the first write whose value a later read did not return, even in a run without
// faults. Only the user can decide whether that is data loss.
func (w *workload) unreadableWriteMessage() string {
	return oneLine(w.Doubts[0]) + ", with one client and no faults. If this route is not meant to store its input, select the others with --request"
}

// noWorkloadError returns the error that explains why a program cannot be tested: no request was found that writes a
// value which another request can read back.
func (w *workload) noWorkloadError(firstErrorLine string) error {
	const how = `Write the requests in try.hurl ("try init" drafts it), or specify them with --request "PUT /path hello" --request "GET /path", or as curl commands` + "\n" +
		"--requests FILE reads one request per line, an OpenAPI description or an HTTP archive; --verbose prints the attempts; --help lists all flags"
	r := w.Refusal
	instance := "\n  " + oneLine(r.Request) + "\n  response: " + oneLine(r.Answer)
	switch {
	case len(w.Doubts) > 0:
		return errors.New(w.unreadableWriteMessage())
	case r.Status == http.StatusUnauthorized || r.Status == http.StatusForbidden:
		return fmt.Errorf("the service requires authentication; for example%s\n"+
			`Log in with --login 'POST /login {"user":"x","password":"y"}', or send a key with --header 'Authorization: Bearer KEY'`, instance)
	case r.Status >= http.StatusInternalServerError && r.Status != http.StatusNotImplemented:
		if firstErrorLine != "" {
			instance += "\n  the service logged: " + firstErrorLine
		}
		return fmt.Errorf("found no write request that succeeds and whose value can be read back; for example%s\n"+
			"If tables are missing, pass --schema PATH; if a server is missing, pass --real or --with\n%s", instance, how)
	case len(w.Traits) > 0:
		return errors.New("none of the service's writes can be read back, so a lost write cannot be detected\n" + how)
	case r.Status != 0:
		return fmt.Errorf("the service rejects the requests derived from its source; for example%s\n%s", instance, how)
	}
	return errors.New("found no route in the source that writes data, so there is nothing to check\n" + how)
}
