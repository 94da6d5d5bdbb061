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

// observation is a client's HTTP call, interpreted as a write or a read of a key.
type observation struct {
	lab.Access
	call        *lab.Call
	response    program.Message
	request     *Request
	value       int      // the value written, or 0
	adds        bool     // some write appends to the key
	notRegister bool     // the key is no plain register: writes append, lag, expire or are retried, or reads remove
	values      []string // the values written to the key that a read returned
}

// interpretCalls interprets the calls of a history, and returns them sorted by completion time. A write whose key
// cannot be determined has an empty key.
func (r Requests) interpretCalls(h *lab.History) []observation {
	var all []observation
	known := &Responses{}
	for i := range h.Calls {
		c := &h.Calls[i]
		if i > 0 && h.Calls[i-1].Client != c.Client {
			known = &Responses{}
		}
		m := c.Request.(program.Message)
		request, value := r.templateAndValue(&m)
		if request != nil && (request.Writes() || request.Reads()) && (value != 0 || !request.sendsValue()) {
			s := observation{call: c, response: responseOf(c), request: request, value: value}
			s.Access = lab.Access{
				Key: r.keyOfCall(request, c, known), Write: request.Writes(), Unknown: !request.isConclusive(s.response),
				Client: c.Client, Operation: c.Operation, Node: c.Node, Invoked: c.Invoked, Returned: c.Returned,
			}
			if s.response.Status >= http.StatusInternalServerError && request.isAbsentResponse(s.response) {
				s.Unknown = r.retryCount(&m) == 0 || !hadRecoveredBefore(h, c)
			}
			if value != 0 {
				s.Value = valueText(value)
			}
			all = append(all, s)
		}
		r.recordResponse(known, c)
	}
	for i := range all {
		all[i].relateToCallsOnKey(all)
	}
	slices.SortStableFunc(all, func(a, b observation) int { return cmp.Compare(a.Returned, b.Returned) })
	return all
}

// hadRecoveredBefore reports whether the service had recovered from the faults when c started: some request that was
// sent after the grace period had already succeeded.
func hadRecoveredBefore(h *lab.History, c *lab.Call) bool {
	return slices.ContainsFunc(h.Calls, func(other lab.Call) bool {
		return other.Invoked > h.Healed+recoveryGracePeriod(h) && other.Returned <= c.Invoked && responseOf(&other).Status/100 == 2
	})
}

// keyOfCall returns the key of a call, given the client's earlier responses. It returns "" if the created resource is
// unknown.
func (r Requests) keyOfCall(request *Request, c *lab.Call, known *Responses) string {
	m := c.Request.(program.Message)
	itself := &Responses{}
	r.recordResponse(itself, c)
	key := placeholder.ReplaceAllStringFunc(request.About(), func(name string) string {
		if request.hasPlaceholder(name) && !isGeneratedPlaceholder(name) { // otherwise its own response identifies the resource
			return known.expandPlaceholders(name, pathResponseOffset(&m, request), forText)
		}
		return itself.expandPlaceholders(name, 0, forText)
	})
	switch {
	case hasResponsePlaceholder(key):
		return ""
	case request.Private:
		return fmt.Sprintf("%s of c%d", key, c.Client+1)
	}
	return key
}

// pathResponseOffset returns the responseOffset that Responses.Fill used to expand the placeholders in the path of m.
func pathResponseOffset(m *program.Message, request *Request) int {
	if len(placeholder.FindAllString(request.With(valuesPerClient).Path, 2)) > 1 {
		return 0
	}
	return responseOffset(m)
}

// relateToCallsOnKey examines all calls that use the same key as s. It records whether the key behaves as a plain
// register and, if s is a read, which of the written values it returned.
func (s *observation) relateToCallsOnKey(all []observation) {
	response := s.response
	if s.request.Proves {
		response.Body = s.call.Request.(program.Message).Body
	}
	for i := range all {
		other := &all[i]
		if other.Key != s.Key {
			continue
		}
		s.adds = s.adds || other.request.Adds
		s.notRegister = s.notRegister || s.adds || other.request.Late > 0 || other.request.Lasts > 0 || other.request.Takes || other.request.Repeats
		if !s.Write && other.value != 0 && response.Status < http.StatusBadRequest && !slices.Contains(s.values, other.Value) &&
			other.request.Shown(response, other.value) {
			s.values = append(s.values, other.Value)
		}
	}
	if !s.Write {
		s.Value = strings.Join(s.values, " and ")
	}
}

// isConclusive reports whether a response determines the outcome of the request. "Not found" is conclusive for a read
// or a delete.
func (r *Request) isConclusive(response program.Message) bool {
	status := response.Status
	gone := status == http.StatusNotFound || status == http.StatusGone || r.isAbsentResponse(response)
	reads := r.Reads() || r.Method == http.MethodDelete
	return status != 0 && status < http.StatusBadRequest || gone && reads
}

// Shows reports whether body contains value, as a word or as a number.
func Shows(body string, value int) bool {
	return containsNumber(body, value, func(byte) bool { return true })
}

// Shown reports whether a response contains the value that the request wrote, in its body or as a redirect target.
// Digits within a timestamp or a UUID do not count.
func (r *Request) Shown(response program.Message, value int) bool {
	return r.containsValue(response.Body, value) || response.Status/100 == 3 && r.containsValue(response.Get("Location"), value)
}

func (r *Request) containsValue(body string, value int) bool {
	numbers, words := r.hasPlaceholder(numberVar), r.hasPlaceholder(valueVar)
	return containsNumber(body, value, func(before byte) bool {
		letter := before|0x20 >= 'a' && before|0x20 <= 'z'
		return words && before|0x20 == 'v' || numbers && !letter && before != '.'
	})
}

// containsNumber reports whether body contains value as a whole decimal number, at a position where accept returns true
// for the preceding byte.
func containsNumber(body string, value int, accept func(before byte) bool) bool {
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
		if !isDigit(before) && (end == len(body) || !isDigit(body[end])) && accept(before) {
			return true
		}
	}
}

func isDigit(c byte) bool { return c >= '0' && c <= '9' }

// Items returns the number of list items in body that contain the request's value. The items are the elements of the
// first JSON array that contains it, or else the lines.
func (r *Request) Items(body string, value int) int {
	return r.countItemsWithValue(parseLists(body), value)
}

func (r *Request) countItemsWithValue(lists [][]string, value int) (count int) {
	for _, list := range lists {
		for _, item := range list {
			if r.containsValue(item, value) {
				count++
			}
		}
		if count > 0 {
			break
		}
	}
	return count
}

// parseLists returns the outermost arrays of a JSON body, or the lines of any other body.
func parseLists(body string) (all [][]string) {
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
				all = append(all, parseLists(string(member))...)
			}
		}
		return all
	}
	return [][]string{strings.Split(body, "\n")}
}
