package picture

import (
	"slices"
	"sort"

	"github.com/sequitur-kv/sequitur/netsim"
)

// Operation is a client's request, from the time it was sent until its response arrived or the client gave up.
type Operation struct {
	Client      netsim.NodeID
	From, Until netsim.Time
	Text        string
	// Violates is true if the outcome of this operation is the violation.
	Violates bool
}

// Highlight adds an operation that takes part in the violation, which Mark describes. The page opens on these
// operations and their messages, lists them in a caption, and fades everything else. An operation whose client is not
// one of the picture's nodes is ignored.
func (p *Picture) Highlight(o Operation) {
	if o.Client >= 0 && int(o.Client) < len(p.names) {
		o.Text = truncateText(o.Text)
		p.operations = append(p.operations, o)
	}
}

// Limits on the events that are attributed to one operation, because a client may retry forever, and a protocol may
// never fall silent.
const (
	maxRequests = 4
	maxEffects  = 80
)

// firstEventAt returns the index of the first event at or after the given time.
func (p *Picture) firstEventAt(at netsim.Time) int {
	return sort.Search(len(p.events), func(i int) bool { return p.events[i].at >= at })
}

// responsePath returns the indexes of the events that led to the response to o, back to the start of o. It is empty if
// there was no response.
func (p *Picture) responsePath(o *Operation) []int {
	for i := p.firstEventAt(o.Until); i < len(p.events) && p.events[i].at == o.Until; i++ {
		if e := &p.events[i]; e.kind == netsim.Arrived && e.node == o.Client {
			return slices.DeleteFunc(p.causalChain(i), func(index int) bool {
				cause := &p.events[index]
				return cause.at < o.From || cause.at == o.From && cause.kind != netsim.Sent && index != i
			})
		}
	}
	return []int{}
}

// effects returns the indexes of o's first requests and of the first events that they caused, including lost messages. It
// does not follow timers, or what a client does after a response.
func (p *Picture) effects(o *Operation) []int {
	found, causes, requests := []int{}, make(map[uint64]bool), 0
	for i := p.firstEventAt(o.From); i < len(p.events) && len(found) < maxEffects; i++ {
		e := &p.events[i]
		request := e.kind == netsim.Sent && e.node == o.Client && (e.at < o.Until || e.at == o.From) && requests < maxRequests
		if request {
			requests++
		}
		if request || causes[e.cause] && e.kind != netsim.Woke {
			found = append(found, i)
			causes[e.number] = request || !slices.ContainsFunc(p.operations, func(other Operation) bool { return other.Client == e.node })
		}
	}
	return found
}

// operationData is an Operation as page/conflict.js reads it. Path and Effects are indexes of events.
type operationData struct {
	Client   int         `json:"client"`
	From     netsim.Time `json:"from"`
	Until    netsim.Time `json:"until"`
	Text     string      `json:"text"`
	Violates bool        `json:"violates"`
	Path     []int       `json:"path"`
	Effects  []int       `json:"effects"`
}

func (p *Picture) operationData() (all []operationData) {
	for i := range p.operations {
		o := &p.operations[i]
		all = append(all, operationData{int(o.Client), o.From, o.Until, o.Text, o.Violates, p.responsePath(o), p.effects(o)})
	}
	return all
}
