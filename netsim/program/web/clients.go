//go:build !js && !wasip1

package web

import (
	"net/http"
	"slices"

	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
	"github.com/sequitur-kv/sequitur/netsim/program"
)

// Clients returns count clients that send these requests. About half of their requests are writes, if the list has
// any.
func (r Requests) Clients(count int) lab.Clients[program.Message] {
	return r.clients(count, valuesPerClient)
}

// clients is like Clients, but from request number audit onward each client sends lastWrites writes and then only
// reads.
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

// lastWrites is the number of writes that check whether a service still accepts writes after the idle period.
const lastWrites = 4

// isResponse accepts any response, including server errors, so that they appear in failure traces.
func isResponse(request, message program.Message) bool {
	return message.ID == request.ID && message.Status != 0
}

// fill returns the message that a client sends in place of the randomly chosen m, given its earlier calls.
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

// collectResponses collects the successful responses to calls.
func (r Requests) collectResponses(calls []lab.Call) *Responses {
	known := &Responses{}
	for i := range calls {
		r.note(known, &calls[i])
	}
	return known
}

func (r Requests) note(known *Responses, c *lab.Call) {
	m := c.Request.(program.Message)
	request, value := r.of(&m)
	if request == nil {
		request = &Request{Method: m.Method}
	}
	answer, _ := c.Answer.(program.Message) // status 0 if there was no response
	known.Record(request, value, answer)
}

// retry returns a repetition of the last request, and whether to send it. An idempotent request is repeated while its
// outcome is unknown, and occasionally after a response. A read is repeated once if its server error may mean "not
// found".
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

// retryStride is the difference between the numbers of a request and of its repetition.
const retryStride = 100 * valuesPerClient

// repetition returns how many times m was sent before.
func (r Requests) repetition(m *program.Message) int { return (m.ID - 1) / len(r) / retryStride }

// substitute returns the index of the request that must be sent instead of drawn, or -1.
func (r Requests) substitute(drawn *Request, known *Responses, earlier []lab.Call) int {
	chosen := -1
	if drawn.Most > 0 && drawn.Most <= r.count(drawn, earlier) {
		if chosen = slices.IndexFunc(r, func(read Request) bool { return read.Reads() && read.About() == drawn.About() }); chosen >= 0 {
			drawn = &r[chosen]
		}
	}
	if next := r.nextLogin(drawn, known, earlier); next >= 0 {
		return next
	}
	for range r { // a prerequisite may have its own
		lacks := known.Unresolved(drawn.Path + " " + drawn.Body)
		maker := slices.IndexFunc(r, func(other Request) bool { return other.Makes(lacks) })
		if maker < 0 || r[maker].Opens || r[maker].Most > 0 && r[maker].Most <= r.count(&r[maker], earlier) {
			break
		}
		chosen, drawn = maker, &r[maker]
	}
	return chosen
}

// nextLogin returns the index of the next sign-up or login request, or -1 if none is needed.
func (r Requests) nextLogin(drawn *Request, known *Responses, earlier []lab.Call) int {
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
	if denied || known.Unresolved(drawn.Header) != "" {
		return first
	}
	return -1
}

// count returns how many of calls sent request.
func (r Requests) count(request *Request, calls []lab.Call) (times int) {
	for i := range calls {
		if r.Of(calls[i].Request.(program.Message)) == request {
			times++
		}
	}
	return times
}

// Audit is a workload for a service that depends on other servers or on queues. Its clients stay idle after the
// faults, and then read again. Only data that is missing then counts as lost.
type Audit struct {
	Requests Requests
	Rest     netsim.Time // idle time; Plan.Ends must be at least twice this after Plan.Heals
}

// Clients is like Requests.Clients, with some more requests after the idle period.
func (a Audit) Clients(count int) lab.Clients[program.Message] {
	const before, after = 48, lastWrites + 8
	clients := a.Requests.clients(count, before)
	clients.Requests, clients.Last, clients.Rest = before+after, after, a.Rest
	return clients
}

// Judge is like Requests.Judge, except that data that is missing before the idle period is reported as WrongAnswer.
func (a Audit) Judge(h *lab.History) *lab.Failure { return a.Requests.check(h, h.Healed+a.Rest/2) }
