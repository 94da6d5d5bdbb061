//go:build !js && !wasip1

package program

import (
	"fmt"
	"net/http"
	"strings"

	"github.com/sequitur-kv/sequitur/netsim"
)

// Message is the message type of a world that runs programs. It is either a TCP segment or UDP datagram between
// programs, an HTTP request from a lab.Plan client or other state machine to a program, or the response to such a
// request. It holds no pointers, so a plan needs neither Encode nor Clone.
type Message struct {
	// ID identifies a request and its response, starting at 1. A request with a repeated ID is treated as a network
	// duplicate and gets the earlier response.
	ID     int
	Method string // request only; "" means GET
	Path   string // request only; includes the query
	Status int    // response only
	Header string // lines such as "If-Match: 3"
	Body   string // request or response body

	Segment Segment `json:"-"`
}

// CrashAtSyncs returns the fraction of simulated crashes that are timed to happen during an fsync.
// lab.Plan.Faults.AtSyncs overrides it.
func (Message) CrashAtSyncs() netsim.Ratio { return netsim.Ratio{Num: 1, Den: 2} }

// Interrupted returns the fraction of runs in which the simulator injects goroutine delays (netsim.Interrupt faults).
// It applies unless lab.Plan.Faults.Kinds is set.
func (Message) Interrupted() netsim.Ratio { return netsim.Ratio{Num: 1, Den: 4} }

// Answers reports whether message is the response to request, for use as lab.Clients.Answers. A server error (500 and
// above) does not count, because it leaves open whether the request took effect.
func Answers(request, message Message) bool {
	return message.ID == request.ID && message.Status != 0 && message.Status < http.StatusInternalServerError
}

// Outcome returns the HTTP status of a response as text. The simulator counts the responses of its runs by this value.
func (m Message) Outcome() string { return fmt.Sprint(m.Status) }

// String formats the message for failure traces: "PUT /register 17", "200 17".
func (m Message) String() string {
	text := ""
	switch {
	case m.Segment.Kind != 0:
		return m.Segment.String()
	case m.Status != 0:
		if text = fmt.Sprint(m.Status); m.Status != http.StatusOK {
			text += " " + http.StatusText(m.Status)
		}
	default:
		text = m.method() + " " + m.Path
		if header := strings.TrimSpace(m.Header); header != "" {
			text += " (" + strings.Join(strings.FieldsFunc(header, func(r rune) bool { return r == '\r' || r == '\n' }), "; ") + ")"
		}
	}
	body := strings.TrimSpace(m.Body)
	if len(body) > maxBodyShown {
		body = fmt.Sprintf("%s… (%d bytes)", strings.ToValidUTF8(body[:maxBodyShown], ""), len(m.Body))
	}
	return strings.TrimSpace(text + " " + body)
}

// maxBodyShown is how many bytes of a body appear in a failure trace.
const maxBodyShown = 200

// Get returns the value of a header, or "" if it is absent.
func (m Message) Get(name string) string {
	for line := range strings.Lines(m.Header) {
		if key, value, _ := strings.Cut(line, ":"); strings.EqualFold(strings.TrimSpace(key), name) {
			return strings.TrimSpace(value)
		}
	}
	return ""
}

func (m Message) method() string {
	if m.Method == "" {
		return http.MethodGet
	}
	return m.Method
}
