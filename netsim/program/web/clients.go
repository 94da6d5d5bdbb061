//go:build !js && !wasip1

package web

import (
	"net/http"
	"slices"

	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
	"github.com/sequitur-kv/sequitur/netsim/program"
)

// Clients are so many clients that ask these requests: every second one writes, if any does.
func (r Requests) Clients(count int) lab.Clients[program.Message] {
	return r.clients(count, valuesPerClient)
}

// clients write some times from the request with a number on, and then only read.
func (r Requests) clients(count, audit int) lab.Clients[program.Message] {
	var writes, others, reads []int
	for i := range r {
		switch {
		case r[i].Opens:
		case r[i].Writes():
			writes = append(writes, i)
		case r[i].Reads():
			reads = append(reads, i)
			fallthrough
		default:
			others = append(others, i)
		}
	}
	return lab.Clients[program.Message]{
		Count: count,
		Next: func(draw *netsim.Stream, client netsim.NodeID, number int) program.Message {
			from := others
			switch {
			case number >= audit && number < audit+lastWrites && len(writes) > 0:
				from = writes
			case number >= audit && len(reads) > 0:
				from = reads
			case len(others) == 0 || len(writes) > 0 && draw.Below(2) == 0:
				from = writes
			}
			return r.newMessage(from[draw.Below(uint64(len(from)))], int(client+1)*valuesPerClient+number%valuesPerClient)
		},
		Fill:    r.fill,
		Answers: isResponse,
	}
}

// lastWrites show whether a service still takes any after a rest.
const lastWrites = 4

// isResponse takes any answer, also that the service cannot do it: a story then says so.
func isResponse(request, message program.Message) bool {
	return message.ID == request.ID && message.Status != 0
}

// fill is the message that a client sends in place of a drawn one, by what it has been answered.
func (r Requests) fill(m program.Message, earlier []lab.Call) program.Message {
	if again, ok := r.retry(earlier); ok {
		return again
	}
	known := r.collectResponses(earlier)
	if drawn := r.Of(m); drawn != nil {
		if i := r.substitute(drawn, known, earlier); i >= 0 {
			m = r.newMessage(i, (m.ID-1)/len(r))
		}
	}
	return known.Fill(m)
}

// collectResponses is what the answers to calls have said.
func (r Requests) collectResponses(calls []lab.Call) *Told {
	known := &Told{}
	for i := range calls {
		r.note(known, &calls[i])
	}
	return known
}

func (r Requests) note(known *Told, c *lab.Call) {
	m := c.Request.(program.Message)
	request, value := r.of(&m)
	if request == nil {
		request = &Request{Method: m.Method}
	}
	answer, _ := c.Answer.(program.Message) // none has the status 0
	known.Note(request, value, answer)
}

// retry is the last request once more, if the service knows repetitions: while its outcome is unknown, and now and
// then after its answer. So is a read whose error may say that there is nothing.
func (r Requests) retry(earlier []lab.Call) (program.Message, bool) {
	const most = 5 // repetitions
	if len(earlier) == 0 {
		return program.Message{}, false
	}
	last := &earlier[len(earlier)-1]
	m := last.Request.(program.Message)
	request, value := r.of(&m)
	if request == nil || !request.Repeats && request.Absent < http.StatusInternalServerError {
		return m, false
	}
	answer, times := responseOf(last), r.repetition(&m)
	m.ID += retryStride * len(r)
	if !request.Repeats {
		return m, times == 0 && request.absent(answer)
	}
	unknown := answer.Status == 0 || answer.Status >= http.StatusInternalServerError
	return m, unknown && times < most || times == 0 && value%4 == 0
}

// retryStride is the distance between the numbers of a request and of its repetition.
const retryStride = 100 * valuesPerClient

// repetition counts how often a message was asked before.
func (r Requests) repetition(m *program.Message) int { return (m.ID - 1) / len(r) / retryStride }

// substitute is the request that has to come in place of a drawn one; -1: none.
func (r Requests) substitute(drawn *Request, known *Told, earlier []lab.Call) int {
	chosen := -1
	if drawn.Most > 0 && drawn.Most <= r.count(drawn, earlier) {
		if chosen = slices.IndexFunc(r, func(read Request) bool { return read.Reads() && read.About() == drawn.About() }); chosen >= 0 {
			drawn = &r[chosen]
		}
	}
	if next := r.nextLogin(drawn, known, earlier); next >= 0 {
		return next
	}
	for range r { // a maker may need one itself
		lacks := known.Lacks(drawn.Path + " " + drawn.Body)
		maker := slices.IndexFunc(r, func(other Request) bool { return other.Makes(lacks) })
		if maker < 0 || r[maker].Opens || r[maker].Most > 0 && r[maker].Most <= r.count(&r[maker], earlier) {
			break
		}
		chosen, drawn = maker, &r[maker]
	}
	return chosen
}

// nextLogin is the next request that opens a session, if a request needs one; else -1.
func (r Requests) nextLogin(drawn *Request, known *Told, earlier []lab.Call) int {
	var last *Request
	denied := false
	if len(earlier) > 0 {
		c := &earlier[len(earlier)-1]
		last, denied = r.Of(c.Request.(program.Message)), responseOf(c).Status == http.StatusUnauthorized
	}
	first, passed := -1, false
	for i := range r {
		switch {
		case !r[i].Opens:
		case passed:
			return i
		default:
			passed = last == &r[i]
			if first < 0 {
				first = i
			}
		}
	}
	if denied || known.Lacks(drawn.Header) != "" {
		return first
	}
	return -1
}

// count is how often a request was asked.
func (r Requests) count(request *Request, calls []lab.Call) (times int) {
	for i := range calls {
		if r.Of(calls[i].Request.(program.Message)) == request {
			times++
		}
	}
	return times
}

// Audit is for a service that depends on servers or queues. Its clients rest after the faults, and then read once more.
// Only what is missing then is lost.
type Audit struct {
	Requests Requests
	Rest     netsim.Time // Plan.Ends has to be twice that after Plan.Heals, or later
}

// Clients are those of Requests, with some requests after the rest.
func (a Audit) Clients(count int) lab.Clients[program.Message] {
	const before, after = 48, lastWrites + 8
	clients := a.Requests.clients(count, before)
	clients.Requests, clients.Last, clients.Rest = before+after, after, a.Rest
	return clients
}

// Judge is that of Requests. What is missing before the rest is a WrongAnswer.
func (a Audit) Judge(h *lab.History) *lab.Failure { return a.Requests.check(h, h.Healed+a.Rest/2) }
