//go:build !js && !wasip1

package web

import (
	"net/http"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
	"github.com/sequitur-kv/sequitur/netsim/program"
)

// Clients returns count clients that send these requests. About half of their requests are writes, if the list has
// any.
func (r Requests) Clients(count int) lab.Clients[program.Message] {
	return r.newClients(count, valuesPerClient)
}

// newClients is like Clients, but with a final phase that starts at request number auditFrom: each client sends
// writesAfterIdle writes, and then only reads.
func (r Requests) newClients(count, auditFrom int) lab.Clients[program.Message] {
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
			case number >= auditFrom && number < auditFrom+writesAfterIdle && len(writes) > 0:
				from = writes
			case number >= auditFrom && len(reads) > 0:
				from = reads
			case len(others) == 0 || len(writes) > 0 && draw.Below(2) == 0:
				from = writes
			}
			return r.newMessage(from[draw.Below(uint64(len(from)))], int(client+1)*valuesPerClient+number%valuesPerClient)
		},
		Fill:    r.prepareMessage,
		Answers: isResponse,
	}
}

// writesAfterIdle is the number of writes that each client of an Audit sends after its idle period, to check that the
// service still accepts writes.
const writesAfterIdle = 4

// isResponse accepts any response, including server errors, so that they appear in failure traces.
func isResponse(request, message program.Message) bool {
	return message.ID == request.ID && message.Status != 0
}

// prepareMessage returns the message that a client actually sends when m was chosen at random, given the client's
// earlier calls. That may be a retry, a login or a prerequisite instead of m. Its placeholders are expanded.
func (r Requests) prepareMessage(m program.Message, earlier []lab.Call) program.Message {
	if again, ok := r.retryMessage(earlier); ok {
		return again
	}
	known := r.collectResponses(earlier)
	if drawn := r.Of(m); drawn != nil {
		if i := r.chooseSubstitute(drawn, known, earlier); i >= 0 {
			m = r.newMessage(i, (m.ID-1)/len(r))
		}
	}
	return known.Fill(m)
}

// collectResponses collects the successful responses to calls.
func (r Requests) collectResponses(calls []lab.Call) *Responses {
	known := &Responses{}
	for i := range calls {
		r.recordResponse(known, &calls[i])
	}
	return known
}

func (r Requests) recordResponse(known *Responses, c *lab.Call) {
	m := c.Request.(program.Message)
	request, value := r.templateAndValue(&m)
	if request == nil {
		request = &Request{Method: m.Method}
	}
	if value == 0 && strings.Contains(request.Captures, "=request ") { // it writes no value, but was expanded with one
		value = (m.ID - 1) / len(r) % retryStride
	}
	response, _ := c.Answer.(program.Message) // status 0 if there was no response
	before := known.cookies
	known.Record(request, value, response)
	// A request outside the checks may start a new session, in which the client's earlier writes would seem lost.
	if len(before) > 0 && !request.Opens && !slices.ContainsFunc(r, func(read Request) bool { return read.Reads() && read.About() == request.About() }) {
		known.cookies = before.withAdditions(known.cookies)
	}
}

// retryMessage returns a retry of the client's last request, and reports whether to send it. An idempotent request is
// retried while its outcome is unknown, and occasionally after a response. A read is retried once if its server error
// may mean "not found".
func (r Requests) retryMessage(earlier []lab.Call) (program.Message, bool) {
	const most = 5 // repetitions
	if len(earlier) == 0 {
		return program.Message{}, false
	}
	last := &earlier[len(earlier)-1]
	m := last.Request.(program.Message)
	request, value := r.templateAndValue(&m)
	if request == nil || !request.Repeats && request.Absent < http.StatusInternalServerError {
		return m, false
	}
	response, times := responseOf(last), r.retryCount(&m)
	m.ID += retryStride * len(r)
	if !request.Repeats {
		return m, times == 0 && request.isAbsentResponse(response)
	}
	unknown := response.Status == 0 || response.Status >= http.StatusInternalServerError
	return m, unknown && times < most || times == 0 && value%4 == 0
}

// retryStride is added to the request number in a message's ID for each retry, so that the ID shows how often the
// request was retried.
const retryStride = 100 * valuesPerClient

// retryCount returns how many times m was sent before.
func (r Requests) retryCount(m *program.Message) int { return (m.ID - 1) / len(r) / retryStride }

// chooseSubstitute returns the index of a request that the client must send instead of the randomly chosen one, or -1
// if there is none. That is a read if the chosen write has reached its limit, a login if one is needed, or a request
// whose response provides a missing placeholder.
func (r Requests) chooseSubstitute(drawn *Request, known *Responses, earlier []lab.Call) int {
	chosen := -1
	if drawn.Most > 0 && drawn.Most <= r.countCalls(drawn, earlier) {
		if chosen = slices.IndexFunc(r, func(read Request) bool { return read.Reads() && read.About() == drawn.About() }); chosen >= 0 {
			drawn = &r[chosen]
		}
	}
	if next := r.nextLogin(drawn, known, earlier); next >= 0 {
		return next
	}
	for range r { // a prerequisite may have prerequisites of its own
		unresolved := known.Unresolved(drawn.Path + " " + drawn.Body + " " + drawn.Header)
		maker := slices.IndexFunc(r, func(other Request) bool { return other.Makes(unresolved) })
		if maker < 0 || r[maker].Opens || r[maker].Most > 0 && r[maker].Most <= r.countCalls(&r[maker], earlier) {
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
	unresolved := known.Unresolved(drawn.Header + " " + drawn.Path + " " + drawn.Body)
	maker := slices.IndexFunc(r, func(other Request) bool { return other.Makes(unresolved) })
	if len(earlier) == 0 || denied || maker >= 0 && r[maker].Opens || maker < 0 && known.Unresolved(drawn.Header) != "" {
		return first
	}
	return -1
}

// countCalls returns how many of calls sent request.
func (r Requests) countCalls(request *Request, calls []lab.Call) (times int) {
	for i := range calls {
		if r.Of(calls[i].Request.(program.Message)) == request {
			times++
		}
	}
	return times
}

// Audit is a workload for a service that depends on other servers or on queues, and so may need time to catch up. Its
// clients stay idle for a while after the faults, and then read again. Only data that is still missing then counts as
// lost.
type Audit struct {
	Requests Requests
	Rest     netsim.Time // idle time; Plan.Ends must be at least twice this after Plan.Heals
}

// Clients is like Requests.Clients, with some more requests after the idle period.
func (a Audit) Clients(count int) lab.Clients[program.Message] {
	const before, after = 48, writesAfterIdle + 8
	clients := a.Requests.newClients(count, before)
	clients.Requests, clients.Last, clients.Rest = before+after, after, a.Rest
	return clients
}

// Judge is like Requests.Judge, except that data that is missing before the idle period is reported as WrongAnswer.
func (a Audit) Judge(h *lab.History) *lab.Failure {
	return a.Requests.checkHistory(h, h.Healed+a.Rest/2)
}
