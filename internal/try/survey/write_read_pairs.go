package survey

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/internal/base/mark"
	"github.com/sequitur-kv/sequitur/internal/try/routes"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/program"
	"github.com/sequitur-kv/sequitur/netsim/program/web"
)

// writeReadPair is a write request and the read request that returns the written value. Both have the same Key.
type writeReadPair struct {
	write, read web.Request
	list        *web.Request // a read that lists each written value as one item; may equal read
	removal     *web.Request
	first       web.Request // the read with its placeholders expanded for the first item written
}

// writtenValue is a unique value that has been written, with the request that reads it back.
type writtenValue struct {
	*writeReadPair
	value int
	at    web.Request // the read with its placeholders expanded for this item
}

// hasSameLocation reports whether two values are read by the same request.
func (w writtenValue) hasSameLocation(other writtenValue) bool {
	return w.at.Path == other.at.Path && w.at.Body == other.at.Body
}

// pinToCurrentItem expands the placeholders in read, so that it keeps referring to the most recently created resource
// even after others are created.
func (s *surveyor) pinToCurrentItem(read web.Request) web.Request {
	m := s.client.vars.Fill(read.With(s.valueForRead(read)))
	read.Path, read.Body = mark.Literal(m.Path), mark.Literal(m.Body)
	return read
}

// isVisible reports whether w can be read back.
func (s *surveyor) isVisible(w writtenValue) bool {
	resp := s.sendWithValue(w.at, s.valueForRead(w.at))
	return isSuccess(resp.Status) && (w.at.Proves || w.write.Shown(resp, w.value))
}

// becomesVisible is like isVisible, but retries for some seconds if the write is asynchronous.
func (s *surveyor) becomesVisible(w writtenValue) bool {
	const longest = 20 * netsim.Second
	for pause := 20 * netsim.Millisecond; !s.isVisible(w); pause *= 4 {
		if w.write.Late == 0 || pause > longest {
			return false
		}
		s.wait(pause)
	}
	return true
}

// writeNewValue writes a new value and reports whether the write succeeded.
func (s *surveyor) writeNewValue(p *writeReadPair) (writtenValue, bool) {
	value, resp := s.sendWithNewValue(p.write)
	return writtenValue{p, value, s.pinToCurrentItem(p.read)}, isSuccess(resp.Status)
}

// findReadForWrite looks for the first of readers that returns the value just written, and records it with write as a
// pair. It reports whether it found one.
func (s *surveyor) findReadForWrite(write web.Request, value int, resp program.Message, readers web.Requests) bool {
	if resp.Status == http.StatusAccepted || s.Queued {
		write.Late = Late
	}
	acknowledged := s.world.Now()
	for round := range 2 {
		if round > 0 {
			write.Late = Late
			s.wait(5 * netsim.Second)
		}
		for i, read := range readers {
			w := writtenValue{&writeReadPair{write: write, read: read}, value, s.pinToCurrentItem(read)}
			if s.client.vars.Unresolved(read.Path) != "" || !s.isVisible(w) || s.echoesPathValue(w) {
				continue
			}
			if s.LastChange != nil && s.LastChange() >= acknowledged && collectionName(read.Path) != collectionName(write.Path) {
				w.write.Late = Late // a background job has copied the value, and happened to be faster than the read
			}
			s.status[requestKey(&read)] = s.status[requestKey(&w.at)]
			if why := s.classifyPair(w, readers[i:]); why != "" {
				s.recordExcluded(&write, why)
			} else {
				s.pairs = append(s.pairs, w.writeReadPair)
			}
			return true
		}
	}
	return false
}

// echoesPathValue reports whether the read of w merely echoes a value in its own path. It tests this with a value that
// was never written.
func (s *surveyor) echoesPathValue(w writtenValue) bool {
	sent := (&web.Request{Path: "$value"}).With
	if !strings.Contains(w.at.Path, sent(w.value).Path) {
		return false
	}
	never := s.newValue()
	w.at.Path, w.value = strings.ReplaceAll(w.at.Path, sent(w.value).Path, sent(never).Path), never
	return s.isVisible(w)
}

// classifyPair determines how a write and its read behave, for example whether the write appends or replaces, and
// whether it is asynchronous. It returns the reason why they cannot be checked, or "".
func (s *surveyor) classifyPair(first writtenValue, readers web.Requests) (why string) {
	p := first.writeReadPair
	key, query, _ := strings.Cut(p.read.Path, "?")
	if strings.Contains(query, "$") || len(s.Given) > 0 && query != "" {
		key = p.read.Path
	}
	p.write.Key, p.read.Key, p.first = key, key, first.at
	p.read.Takes = !s.isVisible(first)
	second, ok := s.writeNewValue(p)
	switch {
	case !ok:
		return "it succeeds only once"
	case p.read.Takes && second.hasSameLocation(first):
		return "reading a value removes it"
	case !s.becomesVisible(second):
		if second.write.Late = Late; !s.becomesVisible(second) {
			return s.recordUnreliable(p)
		}
	}
	p.write.Adds = second.hasSameLocation(first) && s.isVisible(first)
	p.write.Distinct = !second.hasSameLocation(first) && p.write.Method == http.MethodPost
	if p.read.Takes {
		return ""
	}
	if s.isGuess(p) && !p.write.Adds && strings.Contains(p.write.String(), "$number") && s.keepsHighestNumber(p) {
		return "a lower number does not replace a higher one"
	}
	doubled := ""
	for _, list := range readers {
		if strings.Contains(list.Path, "$"+p.write.As+"_") || p.write.Method != http.MethodPost && !p.write.Adds {
			continue
		}
		body := s.sendWithValue(list, s.newValue()).Body
		items := max(p.write.Items(body, first.value), p.write.Items(body, second.value))
		if items == 1 && p.write.Items(body, first.value) == p.write.Items(body, second.value) {
			list.Lists, p.list = p.write.As, &list
			break
		}
		if items > 1 && doubled == "" {
			doubled = fmt.Sprintf("%s lists %d items for one %s %s, even without faults; this may be a duplicate write", list, items, p.write.Method, p.write.Path)
		}
	}
	if p.list == nil && doubled != "" {
		s.result.Warnings = append(s.result.Warnings, doubled)
	}
	s.checkIdempotency(second)
	return ""
}

// isGuess reports whether the route, the unique value or the read of a discovered write is a guess.
func (s *surveyor) isGuess(p *writeReadPair) bool {
	guessed, discovered := s.guessed[p.write.As]
	return guessed || discovered && !p.read.Proves && routes.Match(s.Routes, p.read.Method, p.read.Path) == nil
}

// keepsHighestNumber reports whether the service ignores a number that is lower than the stored one, as with a high
// score. A single client does not notice that, because its unique numbers increase.
func (s *surveyor) keepsHighestNumber(p *writeReadPair) bool {
	lower := s.newValue()
	s.writeNewValue(p)
	return isSuccess(s.sendWithValue(p.write, lower).Status) && !s.becomesVisible(writtenValue{p, lower, s.pinToCurrentItem(p.read)})
}

// recordUnreliable records that an acknowledged write cannot always be read back. It returns the reason for excluding
// the write.
func (s *surveyor) recordUnreliable(p *writeReadPair) string {
	if s.isGuess(p) { // for example, only the first deposit equals the balance
		return "no read returns its value"
	}
	s.result.Doubts = append(s.result.Doubts, fmt.Sprintf("%s sometimes misses a value that %s %s wrote", p.read, p.write.Method, p.write.Path))
	s.result.Stale = s.result.Stale || p.write.Method != http.MethodPost || strings.Contains(p.read.Path, "$")
	return "reads sometimes miss its value"
}

// checkIdempotency determines whether clients may retry a write. An idempotency header that the user specified is
// taken as a guarantee. Otherwise the service must demonstrate that it deduplicates a retry.
func (s *surveyor) checkIdempotency(w writtenValue) {
	header, _, _ := strings.Cut(idempotencyHeader.FindString(w.write.Header), ":")
	w.write.Repeats = header != "" && len(s.Given) > 0
	if w.write.Repeats || w.list == nil || header == "" && !strings.Contains(idempotencyField.FindString(w.write.Body), "$") {
		return
	}
	status := s.sendWithValue(w.write, w.value).Status
	if w.write.Late > 0 {
		s.wait(5 * netsim.Second)
	}
	w.write.Repeats = (isSuccess(status) || status == http.StatusConflict) && w.write.Items(s.sendWithValue(*w.list, s.newValue()).Body, w.value) == 1
	if !w.write.Repeats && header != "" {
		s.result.Warnings = append(s.result.Warnings, fmt.Sprintf("%s %s reads %s, but does not deduplicate a retry with the same key", w.write.Method, w.write.Path, header))
	}
}

// attachDelete attaches a DELETE request to the write whose value it removes. It skips a resource that other resources
// belong to or that another write updates, because deleting it would remove their values too. It reports whether it
// attached the request.
func (s *surveyor) attachDelete(r web.Request) bool {
	for _, p := range s.pairs {
		if p.write.Adds || p.removal != nil || p.write.Late > 0 || p.read.Takes || r.Path != p.write.Path && r.Path != p.read.Path {
			continue
		}
		if word := r.Path[max(0, strings.LastIndex(r.Path, "$")):]; word[0] == '$' && slices.ContainsFunc(s.successfulWrites, func(other web.Request) bool {
			return other.As != p.write.As && strings.Contains(other.Path+other.Body, word)
		}) {
			break
		}
		if w, ok := s.writeNewValue(p); ok && isSuccess(s.sendWithValue(r, s.newValue()).Status) && !s.isVisible(w) {
			r.Key, p.removal = cmp.Or(p.write.Key, r.Key), &r
			return true
		}
	}
	return false
}
