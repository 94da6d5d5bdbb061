//go:build !js && !wasip1

package web

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/netsim/lab"
	"github.com/sequitur-kv/sequitur/netsim/program"
)

// observation is what a client did to a key, or found there.
type observation struct {
	lab.Access
	call        *lab.Call
	response    program.Message
	request     *Request
	value       int      // that it writes
	adds        bool     // some write adds to the key
	notRegister bool     // the key is no register: a write adds, is late or expires, or a read takes
	values      []string // that the answer to a read contains, of those written to the key
}

// observe says what each call did, by the time at which it was over. A write whose key nobody knows has none.
func (r Requests) observe(h *lab.History) []observation {
	var all []observation
	known := &Told{}
	for i := range h.Calls {
		c := &h.Calls[i]
		if i > 0 && h.Calls[i-1].Client != c.Client {
			known = &Told{}
		}
		m := c.Request.(program.Message)
		if request, value := r.of(&m); request != nil && (request.Writes() || request.Reads()) {
			s := observation{call: c, response: responseOf(c), request: request, value: value}
			s.Access = lab.Access{
				Key: r.key(request, c, known), Write: request.Writes(), Unknown: !request.conclusive(s.response),
				Client: c.Client, Operation: c.Operation, Node: c.Node, Invoked: c.Invoked, Returned: c.Returned,
			}
			if s.response.Status >= http.StatusInternalServerError && request.absent(s.response) {
				s.Unknown = r.repetition(&m) == 0 || !recovered(h, c)
			}
			if value != 0 {
				s.Value = valueText(value)
			}
			all = append(all, s)
		}
		r.note(known, c)
	}
	for i := range all {
		all[i].compare(all)
	}
	slices.SortStableFunc(all, func(a, b observation) int { return cmp.Compare(a.Returned, b.Returned) })
	return all
}

// recovered tells whether the service had carried out a request, well after the faults, before a call began.
func recovered(h *lab.History, c *lab.Call) bool {
	return slices.ContainsFunc(h.Calls, func(other lab.Call) bool {
		return other.Invoked > h.Healed+grace(h) && other.Returned <= c.Invoked && responseOf(&other).Status/100 == 2
	})
}

// key is that of a call, with what its client knew before; "": nobody knows what it has made.
func (r Requests) key(request *Request, c *lab.Call, known *Told) string {
	m := c.Request.(program.Message)
	itself := &Told{}
	r.note(itself, c)
	key := placeholder.ReplaceAllStringFunc(request.About(), func(name string) string {
		if request.has(name) && !isBuiltin(name) { // else its answer says what it has made
			return known.fill(name, lookBackFor(&m, request), strings.TrimSpace)
		}
		return itself.fill(name, 0, strings.TrimSpace)
	})
	switch {
	case hasReference(key):
		return ""
	case request.Private:
		return fmt.Sprintf("%s of c%d", key, c.Client+1)
	}
	return key
}

// lookBackFor is how many answers Told.Fill has gone back for the path of a request.
func lookBackFor(m *program.Message, request *Request) int {
	if len(placeholder.FindAllString(request.With(valuesPerClient).Path, 2)) > 1 {
		return 0
	}
	return lookBack(m)
}

// compare notes what the other calls do to its key, and which of their values a read shows.
func (s *observation) compare(all []observation) {
	answer := s.response
	if s.request.Proves {
		answer.Body = s.call.Request.(program.Message).Body
	}
	for i := range all {
		other := &all[i]
		if other.Key != s.Key {
			continue
		}
		s.adds = s.adds || other.request.Adds
		s.notRegister = s.notRegister || s.adds || other.request.Late > 0 || other.request.Lasts > 0 || other.request.Takes || other.request.Repeats
		if !s.Write && other.value != 0 && answer.Status < http.StatusBadRequest && !slices.Contains(s.values, other.Value) &&
			other.request.Shown(answer, other.value) {
			s.values = append(s.values, other.Value)
		}
	}
	if !s.Write {
		s.Value = strings.Join(s.values, " and ")
	}
}

// conclusive whether the status of an answer says what happened. That there is nothing says it of a read and of a removal.
func (r *Request) conclusive(answer program.Message) bool {
	status := answer.Status
	gone := status == http.StatusNotFound || status == http.StatusGone || r.absent(answer)
	reads := r.Reads() || r.Method == http.MethodDelete
	return status != 0 && status < http.StatusBadRequest || gone && reads
}

// Shows tells whether a body has a value, as a word or as a number.
func Shows(body string, value int) bool { return find(body, value, func(byte) bool { return true }) }

// Shown tells whether an answer has the value that the request wrote, in its body or as the place to which it leads.
// Digits of a time or of a UUID are not taken for it.
func (r *Request) Shown(answer program.Message, value int) bool {
	return r.within(answer.Body, value) || answer.Status/100 == 3 && r.within(answer.Get("Location"), value)
}

func (r *Request) within(body string, value int) bool {
	numbers, words := r.has(numberVar), r.has(valueVar)
	return find(body, value, func(before byte) bool {
		letter := before|0x20 >= 'a' && before|0x20 <= 'z'
		return words && before|0x20 == 'v' || numbers && !letter && before != '.'
	})
}

// find looks for the digits of a value, with no digit beside them, and after a byte that fits.
func find(body string, value int, fits func(before byte) bool) bool {
	number := valueText(value)[1:]
	for at := 0; ; at += len(number) {
		next := strings.Index(body[at:], number)
		if next < 0 {
			return false
		}
		at += next
		before, end := byte(' '), at+len(number)
		if at > 0 {
			before = body[at-1]
		}
		if !digit(before) && (end == len(body) || !digit(body[end])) && fits(before) {
			return true
		}
	}
}

func digit(c byte) bool { return c >= '0' && c <= '9' }

// Items is in how many items of a list the value of the request is: of the first array in JSON that has it, or in how
// many lines.
func (r *Request) Items(body string, value int) int { return r.among(lists(body), value) }

func (r *Request) among(lists [][]string, value int) (count int) {
	for _, list := range lists {
		for _, item := range list {
			if r.within(item, value) {
				count++
			}
		}
		if count > 0 {
			break
		}
	}
	return count
}

// lists are the outermost arrays of JSON, or else the lines of a text.
func lists(body string) (all [][]string) {
	var array []json.RawMessage
	var object map[string]json.RawMessage
	switch {
	case json.Unmarshal([]byte(body), &array) == nil:
		list := make([]string, len(array))
		for i, item := range array {
			list[i] = string(item)
		}
		return [][]string{list}
	case json.Unmarshal([]byte(body), &object) == nil:
		for _, name := range slices.Sorted(maps.Keys(object)) {
			if member := object[name]; member[0] == '[' || member[0] == '{' {
				all = append(all, lists(string(member))...)
			}
		}
		return all
	}
	return [][]string{strings.Split(body, "\n")}
}
