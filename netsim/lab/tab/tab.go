// Package tab runs the simulator in a browser tab, without a server. It shows the runs, faults, failure traces and
// pictures of your own system.
//
//	func main() { tab.Run(tab.Lab{Systems: []lab.System{system}}) }
//
// To compile and open a program with this main function, run
//
//	go run github.com/sequitur-kv/sequitur/cmd/tab@latest PACKAGE
package tab

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
	"github.com/sequitur-kv/sequitur/netsim/picture"
)

// Lab holds the simulated systems and the annotated example runs (lessons) that the browser page offers.
type Lab struct {
	Systems []lab.System // see lab.New
	// Find looks up the system that a capsule names. Set it if there are systems besides those in Systems.
	Find    func(name string) (lab.System, error)
	Lessons []Lesson // example runs with explanations; may be empty
	// Requests optionally lists client requests that the user can add to a run, written as in a replay file (capsule).
	// If an entry has a comment, the page shows the comment as its label, as in
	// "get k0 fresh # get k0 without a token".
	Requests []string

	drawn *picture.Picture // picture of the latest run
	title string           // title of that picture
}

// Lesson is an example run with an explanation.
type Lesson struct {
	Title   string `json:"title"`
	Text    string `json:"text"`
	Capsule string `json:"capsule"`
}

// pageRequest is a JSON request from the browser page.
type pageRequest struct {
	Do      string // the action: about, draw, run, picture, shrink, sweep
	System  string
	Seed    uint64 `json:",string"`
	Seeds   uint64
	Capsule string
}

type pageResponse struct {
	Error    string           `json:"error,omitempty"`
	Systems  []systemInfo     `json:"systems,omitempty"`
	Lessons  []Lesson         `json:"lessons,omitempty"`
	Requests []string         `json:"requests,omitempty"`
	Capsule  string           `json:"capsule,omitempty"`
	Holds    bool             `json:"holds"`
	Headline string           `json:"headline,omitempty"`
	Digest   string           `json:"digest,omitempty"`
	Story    []traceEntryJSON `json:"story,omitempty"`
	// Run is the run in the JSON form of picture.Picture. Picture is its HTML page.
	Run     json.RawMessage `json:"run,omitempty"`
	Picture string          `json:"picture,omitempty"`
}

type systemInfo struct {
	Name    string   `json:"name"`
	Nodes   []string `json:"nodes"`
	Clients []string `json:"clients"`
}

type traceEntryJSON struct {
	At   netsim.Time      `json:"at"`
	Text string           `json:"text"`
	Mark string           `json:"mark,omitempty"`
	Why  []traceEntryJSON `json:"why,omitempty"`
}

func toTraceJSON(story []lab.TraceEntry) (all []traceEntryJSON) {
	for _, s := range story {
		entry := traceEntryJSON{At: s.At, Text: s.Text, Mark: s.Mark}
		if s.Why != nil {
			entry.Why = toTraceJSON(*s.Why)
		}
		all = append(all, entry)
	}
	return all
}

// HandleJSON handles a JSON request from the page and returns the JSON response.
func (l *Lab) HandleJSON(text string) string {
	var q pageRequest
	a := pageResponse{}
	err := json.Unmarshal([]byte(text), &q)
	if err == nil {
		a, err = l.handle(&q)
	}
	if err != nil {
		a = pageResponse{Error: err.Error()}
	}
	out, err := json.Marshal(a)
	if err != nil {
		panic(err) // a response can always be encoded
	}
	return string(out)
}

func (l *Lab) handle(q *pageRequest) (a pageResponse, err error) {
	switch q.Do {
	case "about":
		for _, s := range l.Systems {
			cast := s.Cast()
			a.Systems = append(a.Systems, systemInfo{Name: s.Name(), Nodes: cast.Names[:cast.Nodes], Clients: cast.Clients})
		}
		a.Lessons, a.Requests = l.Lessons, l.Requests
		return a, nil
	case "draw":
		system, err := l.findSystem(q.System)
		if err != nil {
			return a, err
		}
		c := lab.Capsule{System: system, Case: system.Draw(q.Seed)}
		c.Verdict = lab.Holds
		a.Capsule = c.Format()
		return a, nil
	case "sweep":
		return l.findFailingSeed(q)
	case "picture":
		if l.drawn == nil {
			return a, errors.New("there is no picture to show, because no simulation has run yet")
		}
		var page strings.Builder
		err := l.drawn.WriteHTML(&page, l.title)
		a.Picture = page.String()
		return a, err
	}
	c, err := lab.ParseCapsule(q.Capsule, l.findSystem)
	if err != nil {
		return a, err
	}
	if q.Do == "shrink" {
		result := c.Run(nil)
		c.Expect(&result) // shrink the current failure, whatever the capsule expected
		small, err := lab.Shrink(c, lab.ShrinkOptions{})
		if err != nil {
			return a, err
		}
		c = small.Capsule
	}
	return l.runCapsule(&c)
}

func (l *Lab) findSystem(name string) (lab.System, error) {
	if l.Find != nil {
		return l.Find(name)
	}
	names := make([]string, len(l.Systems))
	for i, s := range l.Systems {
		if names[i] = s.Name(); names[i] == name {
			return s, nil
		}
	}
	return nil, fmt.Errorf("unknown scenario %q (known: %s)", name, strings.Join(names, ", "))
}

// runCapsule runs a capsule and returns its failure trace and picture.
func (l *Lab) runCapsule(c *lab.Capsule) (a pageResponse, err error) {
	result, drawn := lab.DrawTimeline(c)
	c.Expect(&result)
	a = pageResponse{Capsule: c.Format(), Holds: result.Verdict == lab.Holds, Headline: "no violation", Digest: fmt.Sprintf("%016x", result.Digest)}
	if result.Failure != nil {
		a.Headline = result.Failure.Headline()
	}
	a.Story = toTraceJSON(result.Story)
	l.drawn, l.title = drawn, a.Headline
	a.Run, err = drawn.MarshalJSON()
	return a, err
}

// findFailingSeed runs the requested seeds until one fails, and returns the failure trace and picture of that run.
func (l *Lab) findFailingSeed(q *pageRequest) (a pageResponse, err error) {
	system, err := l.findSystem(q.System)
	if err != nil {
		return a, err
	}
	runner := system.Runner()
	for seed := q.Seed; seed < q.Seed+q.Seeds; seed++ {
		if result := runner.Run(seed); result.Failure != nil && result.Verdict != lab.Undecided {
			c := lab.NewCapsule(system, &result)
			return l.runCapsule(&c)
		}
	}
	return pageResponse{Holds: true, Headline: fmt.Sprintf("%d seeds starting at %d: no violation", q.Seeds, q.Seed)}, nil
}
