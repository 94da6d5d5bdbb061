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

// observation is a call interpreted as a write or read of a key.
type observation struct {
	lab.Access
	call        *lab.Call
	response    program.Message
	request     *Request
	value       int      // the value written, or 0
	adds        bool     // some write appends to the key
	notRegister bool     // a write appends, is delayed, expires or is retried, or a read removes
	values      []string // the values written to the key that a read returned
}

// observe interprets the calls of a history, and returns them sorted by completion time. A write whose key cannot be
// determined has an empty key.
func (r Requests) observe(h *lab.History) []observation {
	var all []observation
	known := &Responses{}
	for i := range h.Calls {
		c := &h.Calls[i]
		if i > 0 && h.Calls[i-1].Client != c.Client {
			known = &Responses{}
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

// recovered reports whether some request succeeded well after the faults and before c started.
func recovered(h *lab.History, c *lab.Call) bool {
	return slices.ContainsFunc(h.Calls, func(other lab.Call) bool {
		return other.Invoked > h.Healed+grace(h) && other.Returned <= c.Invoked && responseOf(&other).Status/100 == 2
	})
}

// key returns the key of a call, given the client's earlier responses. It returns "" if the created resource is
// unknown.
func (r Requests) key(request *Request, c *lab.Call, known *Responses) string {
	m := c.Request.(program.Message)
	itself := &Responses{}
	r.note(itself, c)
	key := placeholder.ReplaceAllStringFunc(request.About(), func(name string) string {
		if request.has(name) && !isBuiltin(name) { // otherwise its own response identifies the resource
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

// lookBackFor returns how many responses Responses.Fill went back to expand the path of m.
func lookBackFor(m *program.Message, request *Request) int {
	if len(placeholder.FindAllString(request.With(valuesPerClient).Path, 2)) > 1 {
		return 0
	}
	return lookBack(m)
}

// compare records how the other calls use the key of s, and, for a read, which of their values it returned.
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

// conclusive reports whether a response determines the outcome of the request. "Not found" is conclusive for a read
// or a delete.
func (r *Request) conclusive(answer program.Message) bool {
	status := answer.Status
	gone := status == http.StatusNotFound || status == http.StatusGone || r.absent(answer)
	reads := r.Reads() || r.Method == http.MethodDelete
	return status != 0 && status < http.StatusBadRequest || gone && reads
}

// Shows reports whether body contains value, as a word or as a number.
func Shows(body string, value int) bool { return find(body, value, func(byte) bool { return true }) }

// Shown reports whether a response contains the value that the request wrote, in its body or as a redirect target.
// Digits within a timestamp or a UUID do not count.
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

// find reports whether body contains the digits of value, not adjacent to other digits, and preceded by a byte that
// fits accepts.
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

// Items returns the number of list items in body that contain the request's value. The items are the elements of the
// first JSON array that contains it, or else the lines.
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

// lists returns the outermost arrays of a JSON body, or the lines of any other body.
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
