//go:build !js && !wasip1

package program

import (
	"fmt"
	"net/http"
	"strings"

	"github.com/sequitur-kv/sequitur/netsim"
)

// Message is what goes between the nodes of a world with programs: a segment of a TCP
// connection between two programs, or an HTTP request that a client of a lab.Plan, or
// any state machine, sends to a program, and its answer. It holds no pointers, so a
// plan needs neither Encode nor Clone.
type Message struct {
	// ID is the number of a request, from 1, and that of its answer. What comes a second
	// time with the same number is the network's doing and is answered as before.
	ID     int
	Method string // of a request; "" is GET
	Path   string // of a request, with the query
	Status int    // of an answer
	Header string // of both: lines as "If-Match: 3"
	Body   string // of both

	Segment Segment `json:"-"`
}

// CrashAtSyncs is the share of the crashes of programs that wait for a sync, unless
// lab.Plan.Faults.AtSyncs says another one.
func (Message) CrashAtSyncs() netsim.Ratio { return netsim.Ratio{Num: 1, Den: 2} }

// Interrupted is the share of the runs in which goroutines are interrupted (netsim.Interrupt), unless
// lab.Plan.Faults.Kinds says which faults there are.
func (Message) Interrupted() netsim.Ratio { return netsim.Ratio{Num: 1, Den: 4} }

// Answers tells whether a message answers a request: lab.Clients.Answers. An error of the
// server (500 and above) is none, for it does not say whether the request took effect.
func Answers(request, message Message) bool {
	return message.ID == request.ID && message.Status != 0 && message.Status < http.StatusInternalServerError
}

// Outcome is the status of an answer, for the figures of a sweep.
func (m Message) Outcome() string { return fmt.Sprint(m.Status) }

// String is the message as stories tell it: "PUT /register 17", "200 17".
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

// maxBodyShown is how many bytes of a body a story tells.
const maxBodyShown = 200

// Get is the value of a header; "" if it is not there.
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
