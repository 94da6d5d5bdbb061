//go:build !js && !wasip1

package web

import (
	"cmp"
	"fmt"
	"net/http"
	"regexp"
	"strconv"
	"strings"

	"github.com/sequitur-kv/sequitur/internal/base/mark"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/program"
)

// Request is a template for requests that clients send repeatedly. Path, Header and Body may contain placeholders.
// $value expands to a word, $number to a number and $newid to a UUID, each unique to the request; $client expands to
// a number unique to the client. Any other placeholder refers to the client's earlier responses: $id is the latest
// JSON member "id" that it received (see Responses).
type Request struct {
	Method string // "" means GET
	Path   string // includes the query
	Header string // lines such as "Content-Type: application/json"
	Body   string
	// Key identifies the resource that the request reads or writes. The default is the path without the query. For a
	// request that creates a resource, $id in the key comes from its own response: POST /notes has the key
	// /notes/$id.
	Key string
	// Adds means that the write appends to the existing values, as in a list, instead of replacing them.
	Adds bool

	// As names the request's responses: with "notes", $notes_id is the member "id" of one of them. A client that
	// needs such a placeholder and has no value for it sends this request first.
	As string
	// Captures defines placeholders for parts of the response, one "NAME=QUERY" per line. A query is a JSON path such as
	// $.items[0].id, "header NAME", or a name as described at Responses. The query `regex "PATTERN"` selects the
	// pattern's first group in the body, and `header NAME regex "PATTERN"` in a header. "request $value" and
	// "request $newid" are the request's own values. Of several lines with one name, the first with a value applies.
	Captures string
	// Verbatim means that the values which the request provides are inserted unchanged. By default they are trimmed or,
	// in a path, escaped as one segment.
	Verbatim bool
	// KeepsCookies means that a client stores the cookies that the response sets, and adds them to its later requests
	// with a matching path. A cookie lasts until a response deletes it. A request's own cookie of that name wins.
	// Simulated clients let a request replace or delete cookies only if it has Opens set, or if its key has a read.
	KeepsCookies bool
	// Opens marks a sign-up or login request, which writes no value. A client sends all such requests in order at its
	// start, when it has no value for a placeholder that they provide or that is in a header, and after status 401.
	Opens bool
	// Private means that each client has its own instance of the key, such as its account.
	Private bool

	// Distinct means that each write creates a resource with a new key.
	Distinct bool
	// Repeats means that the write is idempotent: the service recognizes a retry by an ID in it. Clients retry until
	// they get a response.
	Repeats bool
	// Late is how long a write may take to become visible once the faults are over, as with a queue.
	Late netsim.Time
	// Lasts is how long a write must remain visible. Zero means forever.
	Lasts netsim.Time
	// Most limits how often each client sends this write, for example if a list returns only one page. Zero means no
	// limit.
	Most int

	// Lists, on a read that returns a list, names a write request by its As. Each value of that write must appear in at
	// most one item of the response; two items mean that the write was duplicated.
	Lists string
	// Proves marks a read, of any method, that succeeds only if the value that it sends was written, such as a login
	// after a sign-up. A rejection means that the value is absent.
	Proves bool
	// Absent is a status, besides 404 and 410, with which a read reports "not found". A status of 500 or above counts
	// only well after the faults, and only if it occurs twice in a row.
	Absent int
	// Says is the text, as Wording returns it, that a response with the status Absent must have to mean "not found". A
	// response with another text is an error. The empty string matches any text.
	Says string
	// Takes means that a read removes the values that it returns.
	Takes bool
}

// Requests are the request templates of a plan's clients.
type Requests []Request

const (
	valueVar  = "$value"
	numberVar = "$number"
	newIDVar  = "$newid"
	clientVar = "$client"
)

func (r *Request) hasPlaceholder(name string) bool {
	return strings.Contains(r.Path, name) || strings.Contains(r.Header, name) || strings.Contains(r.Body, name)
}

// Writes reports whether the request writes or deletes a value.
func (r *Request) Writes() bool {
	return !r.Opens && (r.Method == http.MethodDelete || r.sendsValue())
}

func (r *Request) sendsValue() bool { return r.hasPlaceholder(valueVar) || r.hasPlaceholder(numberVar) }

// Reads reports whether the request is a read.
func (r *Request) Reads() bool {
	return !r.Opens && !r.Writes() && (r.Method == "" || r.Method == http.MethodGet || r.Proves)
}

// About returns the key that the request reads or writes.
func (r *Request) About() string {
	path, _, _ := strings.Cut(r.Path, "?")
	return cmp.Or(r.Key, path)
}

// With expands the request into a message that writes value. value must have at least five digits. The last four are
// arbitrary, and the digits before them are the number that replaces $client.
func (r *Request) With(value int) program.Message { return r.expand(0, value) }

func (r *Request) expand(id, value int) program.Message {
	values := strings.NewReplacer(valueVar, valueText(value), numberVar, strconv.Itoa(value))
	others := 0
	fill := func(form string) string {
		for strings.Contains(form, newIDVar+mark.Another) {
			others++
			form = strings.Replace(form, newIDVar+mark.Another, nthUUID(others, value), 1)
		}
		return placeholder.ReplaceAllStringFunc(values.Replace(form), func(name string) string {
			switch name {
			case newIDVar:
				return uuidForValue(value)
			case clientVar:
				return strconv.Itoa(value / valuesPerClient)
			}
			return name
		})
	}
	return program.Message{ID: id, Method: r.Method, Path: fill(r.Path), Header: fill(r.Header), Body: fill(r.Body)}
}

// valueText returns the expansion of $value.
func valueText(value int) string { return "v" + strconv.Itoa(value) }

func uuidForValue(value int) string { return nthUUID(0, value) }

func nthUUID(n, value int) string { return fmt.Sprintf("5e900000-%04x-4000-8000-%012d", n, value) }

// valuesPerClient is the number of requests with unique values that a client can send.
const valuesPerClient = 10_000

// newMessage expands request i with a value. The message ID encodes both.
func (r Requests) newMessage(i, value int) program.Message {
	return r[i].expand(value*len(r)+i+1, value)
}

var (
	valuePattern  = regexp.MustCompile(`v(\d{5,})\b`)
	numberPattern = regexp.MustCompile(`\b(\d{5,})\b`)
)

// Of returns the request from which a client generated m, or nil.
func (r Requests) Of(m program.Message) *Request {
	request, _ := r.templateAndValue(&m)
	return request
}

// templateAndValue returns the request that m was generated from, based on its ID, and the value that it writes, or 0.
func (r Requests) templateAndValue(m *program.Message) (request *Request, value int) {
	if len(r) == 0 || m.ID < 1 {
		return nil, 0
	}
	number := (m.ID - 1) / len(r)
	request = &r[(m.ID-1)%len(r)]
	find := valuePattern
	switch {
	case cmp.Or(request.Method, http.MethodGet) != cmp.Or(m.Method, http.MethodGet):
		return nil, 0 // generated from another version of the list
	case request.Opens:
		return request, 0
	case request.hasPlaceholder(valueVar):
	case request.hasPlaceholder(numberVar):
		find = numberPattern
	default:
		return request, 0
	}
	matches := func(n int) bool { return n%valuesPerClient == number%valuesPerClient }
	text := m.Body + " " + m.Path + " " + m.Header
	for _, found := range find.FindAllStringSubmatch(text, -1) {
		if n, err := strconv.Atoi(found[1]); err == nil && matches(n) {
			return request, n
		}
	}
	switch value = number % retryStride; { // the value may be part of a word
	case value < valuesPerClient:
	case request.containsValue(text, value):
		return request, value
	case strings.Contains(text, strconv.Itoa(value)): // as in user$number, which cannot be recognized in a response
		return request, 0
	}
	return nil, 0
}

// String formats the request as users write it: "PUT /value $value".
func (r Request) String() string {
	return mark.Plain(strings.TrimSpace(fmt.Sprintf("%s %s %s", cmp.Or(r.Method, http.MethodGet), r.Path, r.Body)))
}
