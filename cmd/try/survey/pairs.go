package survey

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/program"
	"github.com/sequitur-kv/sequitur/netsim/program/web"
)

// pair is a write and the read that shows it. They have the same key.
type pair struct {
	write, read web.Request
	list        *web.Request // shows each of its values in one item; it may be the read
	removal     *web.Request
	first       web.Request // the read, about the first thing that was written
}

// written is a value, and where it can be read.
type written struct {
	*pair
	value int
	at    web.Request // the read, about this one thing
}

// beside tells whether two values are read at the same place.
func (w written) beside(other written) bool {
	return w.at.Path == other.at.Path && w.at.Body == other.at.Body
}

// fixed is a read about what was made last, whatever is made later.
func (s *surveyor) fixed(read web.Request) web.Request {
	m := s.as.told.Fill(read.With(s.value()))
	read.Path, read.Body = m.Path, m.Body
	return read
}

// shows asks a read, and tells whether it has the value of a write.
func (s *surveyor) shows(read web.Request, write *web.Request, value int) bool {
	answer := s.ask(read, s.value())
	return done(answer.Status) && (read.Proves || write.Shown(answer, value))
}

// there tells whether what was written can be read.
func (s *surveyor) there(w written) bool { return s.shows(w.at, &w.write, w.value) }

// arrives is there for a write that may be late: it asks again for some seconds.
func (s *surveyor) arrives(w written) bool {
	const longest = 20 * netsim.Second
	for pause := 20 * netsim.Millisecond; !s.there(w); pause *= 4 {
		if w.write.Late == 0 || pause > longest {
			return false
		}
		s.wait(pause)
	}
	return true
}

// next writes a new value. False: that is refused.
func (s *surveyor) next(p *pair) (written, bool) {
	value, answer := s.put(p.write)
	return written{p, value, s.fixed(p.read)}, done(answer.Status)
}

// pairUp looks for the first read that shows a value which was written just now, and notes the pair.
func (s *surveyor) pairUp(write web.Request, value int, answer program.Message, readers web.Requests) bool {
	const patient = 6 // readers
	if answer.Status == http.StatusAccepted || s.Queued {
		write.Late = Late
	}
	for round := range 2 {
		if round > 0 {
			write.Late, readers = Late, readers[:min(len(readers), patient+countWords(readers))]
			s.wait(5 * netsim.Second)
		}
		for i, read := range readers {
			w := written{&pair{write: write, read: read}, value, s.fixed(read)}
			if s.as.told.Lacks(read.Path) != "" || !s.there(w) || s.echoes(w) {
				continue
			}
			s.status[name(&read)] = s.status[name(&w.at)]
			if why := s.describe(w, readers[i:]); why != "" {
				s.leaveOut(&write, why)
			} else {
				s.pairs = append(s.pairs, w.pair)
			}
			return true
		}
	}
	return false
}

// countWords counts the reads that are about one thing.
func countWords(reads web.Requests) (count int) {
	for _, r := range reads {
		count += min(1, strings.Count(r.Path, "$"))
	}
	return count
}

// echoes tells whether a read has the value in its path, and shows any value that it has there.
func (s *surveyor) echoes(w written) bool {
	sent := (&web.Request{Path: "$value"}).With
	if !strings.Contains(w.at.Path, sent(w.value).Path) {
		return false
	}
	never := s.value()
	w.at.Path, w.value = strings.ReplaceAll(w.at.Path, sent(w.value).Path, sent(never).Path), never
	return s.there(w)
}

// describe finds out how a pair behaves, or says why it cannot be judged.
func (s *surveyor) describe(first written, readers web.Requests) (why string) {
	p := first.pair
	key, query, _ := strings.Cut(p.read.Path, "?")
	if strings.Contains(query, "$") || len(s.Given) > 0 && query != "" {
		key = p.read.Path
	}
	p.write.Key, p.read.Key, p.first = key, key, first.at
	p.read.Takes = !s.there(first)
	second, carried := s.next(p)
	switch {
	case !carried:
		return "it is carried out once, and refused with another value"
	case p.read.Takes && second.beside(first):
		return "a read takes away what it shows"
	case !s.arrives(second):
		if second.write.Late = Late; !s.arrives(second) {
			return s.doubt(p)
		}
	}
	p.write.Adds = second.beside(first) && s.there(first)
	p.write.Distinct = !second.beside(first) && p.write.Method == http.MethodPost
	if p.read.Takes {
		return ""
	}
	doubled := ""
	for _, list := range readers {
		if strings.Contains(list.Path, "$"+p.write.As+"_") || p.write.Method != http.MethodPost && !p.write.Adds {
			continue
		}
		body := s.ask(list, s.value()).Body
		items := max(p.write.Items(body, first.value), p.write.Items(body, second.value))
		if items == 1 && p.write.Items(body, first.value) == p.write.Items(body, second.value) {
			list.Lists, p.list = p.write.As, &list
			break
		}
		if items > 1 && doubled == "" {
			doubled = fmt.Sprintf("%s has %d items of one %s %s without any fault; if that is not meant, it is carried out twice", list, items, p.write.Method, p.write.Path)
		}
	}
	if p.list == nil && doubled != "" {
		s.result.Warnings = append(s.result.Warnings, doubled)
	}
	s.repeat(second)
	return ""
}

// doubt notes a write that is acknowledged, and not always there. It returns why that is left out.
func (s *surveyor) doubt(p *pair) string {
	s.result.Doubts = append(s.result.Doubts, fmt.Sprintf("%s lacks what %s %s wrote, now and then", p.read, p.write.Method, p.write.Path))
	return "a read does not show it each time"
}

// repeat finds out whether clients may ask a write again. A header for that is a promise if a person has named it. Else
// the service has to show that it knows the id.
func (s *surveyor) repeat(w written) {
	header := ""
	for line := range strings.Lines(w.write.Header) {
		if name, _, _ := strings.Cut(line, ":"); repeatHeader.MatchString(name) {
			header = name
		}
	}
	w.write.Repeats = header != "" && len(s.Given) > 0
	if w.write.Repeats || w.list == nil || header == "" && !strings.Contains(repeatField.FindString(w.write.Body), "$") {
		return
	}
	status := s.ask(w.write, w.value).Status
	if w.write.Late > 0 {
		s.wait(5 * netsim.Second)
	}
	w.write.Repeats = (done(status) || status == http.StatusConflict) && w.write.Items(s.ask(*w.list, s.value()).Body, w.value) == 1
	if !w.write.Repeats && header != "" {
		s.result.Warnings = append(s.result.Warnings, fmt.Sprintf("%s %s reads %s, and does not know a request that comes again with the same one", w.write.Method, w.write.Path, header))
	}
}

// removal adds a DELETE to the pair whose value it removes. A thing that others belong to, or that another write
// changes, is not removed: that would take their values, too.
func (s *surveyor) removal(r web.Request) {
	for _, p := range s.pairs {
		if p.write.Adds || p.removal != nil || p.write.Late > 0 || p.read.Takes || r.Path != p.write.Path && r.Path != p.read.Path {
			continue
		}
		if word := r.Path[max(0, strings.LastIndex(r.Path, "$")):]; word[0] == '$' && slices.ContainsFunc(s.makers, func(other web.Request) bool {
			return other.As != p.write.As && strings.Contains(other.Path+other.Body, word)
		}) {
			break
		}
		if w, carried := s.next(p); carried && done(s.ask(r, s.value()).Status) && !s.there(w) {
			r.Key, p.removal = cmp.Or(p.write.Key, r.Key), &r
			return
		}
	}
	if len(s.Given) > 0 {
		s.leaveOut(&r, "it removes more, or less, than one value that is written")
	}
}
