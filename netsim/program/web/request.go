//go:build !js && !wasip1

package web

import (
	"cmp"
	"fmt"
	"net/http"
	"regexp"
	"strconv"
	"strings"

	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/program"
)

// Request is what clients ask again and again. In Path, Header and Body, $value stands for
// a word, $number for a number, and $newid for a UUID, that no other request has; $client for a
// number that no other client has. Any other such word stands for what the client was told:
// $id for the last member id of the JSON that it was answered (see Told).
type Request struct {
	Method string // "" is GET
	Path   string // with the query
	Header string // lines as "Content-Type: application/json"
	Body   string
	// Key names what the request reads or writes. Default: the path without the query. The answer to a
	// request that makes something says what $id is in its key: POST /notes has the key /notes/$id.
	Key string
	// Adds: what it writes stands beside what is there, as in a list, and not in its place.
	Adds bool

	// As names its answers: with "notes", $notes_id is the member id of one of them. A client that needs
	// such a word, and has none, asks this request first.
	As string
	// Opens: it signs up or logs in. Clients ask all such requests in their order when they lack
	// a word for a header, and after the status 401. It writes no value.
	Opens bool
	// Private: each client has a key of its own here, as that of its account.
	Private bool

	// Distinct: each write makes a thing with a key of its own.
	Distinct bool
	// Repeats: the service knows a write that comes again, by an id in it. Clients ask again until
	// they have an answer.
	Repeats bool
	// Late is how long a write may take until it shows, after all faults, as behind a queue.
	Late netsim.Time
	// Lasts is how long a write has to stay; zero: for ever.
	Lasts netsim.Time
	// Most is how often a client asks a write, as for a list that shows one page; zero: no limit.
	Most int

	// Lists names a write by As, of which the answer to this read has each value in one item at most.
	// Two items are a write that took effect twice.
	Lists string
	// Proves: a read of any method that is carried out only if the value that it sends was written, as a login
	// after a sign-up. Its refusal says that the value is not there.
	Proves bool
	// Absent is the status with which a read says that there is nothing, beside 404 and 410. From 500 on it says so only
	// long after the faults, and twice in a row.
	Absent int
	// Says is the Wording of such an answer. One with other words is an error; "" fits all.
	Says string
	// Takes: a read removes what it shows.
	Takes bool
}

// Requests are those of the clients of a plan.
type Requests []Request

const (
	valueVar  = "$value"
	numberVar = "$number"
	newIDVar  = "$newid"
	clientVar = "$client"
)

func (r *Request) has(name string) bool {
	return strings.Contains(r.Path, name) || strings.Contains(r.Header, name) || strings.Contains(r.Body, name)
}

// Writes tells whether the request writes a value, or removes what is there.
func (r *Request) Writes() bool {
	return !r.Opens && (r.Method == http.MethodDelete || r.has(valueVar) || r.has(numberVar))
}

// Reads tells whether the request asks for what is there.
func (r *Request) Reads() bool {
	return !r.Opens && !r.Writes() && (r.Method == "" || r.Method == http.MethodGet || r.Proves)
}

// About is what the request reads or writes: its key.
func (r *Request) About() string {
	path, _, _ := strings.Cut(r.Path, "?")
	return cmp.Or(r.Key, path)
}

// With is the request as one message, with a value of at least five digits. Its last four digits are free; the others
// are those of $client.
func (r *Request) With(value int) program.Message { return r.message(0, value) }

func (r *Request) message(id, value int) program.Message {
	values := strings.NewReplacer(valueVar, valueText(value), numberVar, strconv.Itoa(value))
	fill := func(form string) string {
		return placeholder.ReplaceAllStringFunc(values.Replace(form), func(name string) string {
			switch name {
			case newIDVar:
				return uuid(value)
			case clientVar:
				return strconv.Itoa(value / valuesPerClient)
			}
			return name
		})
	}
	return program.Message{ID: id, Method: r.Method, Path: fill(r.Path), Header: fill(r.Header), Body: fill(r.Body)}
}

// valueText is a value in the place of a word.
func valueText(value int) string { return "v" + strconv.Itoa(value) }

func uuid(value int) string { return fmt.Sprintf("5e900000-0000-4000-8000-%012d", value) }

// valuesPerClient is how many requests a client may ask, each with a value of its own.
const valuesPerClient = 10_000

// newMessage is one of the requests with a value. The number of the message tells both.
func (r Requests) newMessage(i, value int) program.Message {
	return r[i].message(value*len(r)+i+1, value)
}

var (
	valuePattern  = regexp.MustCompile(`v(\d{5,})\b`)
	numberPattern = regexp.MustCompile(`\b(\d{5,})\b`)
)

// Of is the request of which Clients have made a message; nil if there is none.
func (r Requests) Of(m program.Message) *Request {
	request, _ := r.of(&m)
	return request
}

// of finds the request that a message is, by its number, and the value that it writes; 0: none.
func (r Requests) of(m *program.Message) (request *Request, value int) {
	if len(r) == 0 || m.ID < 1 {
		return nil, 0
	}
	number := (m.ID - 1) / len(r)
	request = &r[(m.ID-1)%len(r)]
	find := valuePattern
	switch {
	case cmp.Or(request.Method, http.MethodGet) != cmp.Or(m.Method, http.MethodGet):
		return nil, 0 // of another list: somebody has changed it
	case request.Opens:
		return request, 0
	case request.has(valueVar):
	case request.has(numberVar):
		find = numberPattern
	default:
		return request, 0
	}
	matches := func(n int) bool { return n%valuesPerClient == number%valuesPerClient }
	for _, found := range find.FindAllStringSubmatch(m.Body+" "+m.Path+" "+m.Header, -1) {
		if n, err := strconv.Atoi(found[1]); err == nil && matches(n) {
			return request, n
		}
	}
	return nil, 0
}

// String is the request as people write it: "PUT /value $value".
func (r Request) String() string {
	return strings.TrimSpace(fmt.Sprintf("%s %s %s", cmp.Or(r.Method, http.MethodGet), r.Path, r.Body))
}
