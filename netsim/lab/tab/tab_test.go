package tab

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// echo responds to every request immediately.
type echo struct{}

func (echo) Start(netsim.Clock, *netsim.Outbox[int]) {}
func (echo) Wake(netsim.Clock, *netsim.Outbox[int])  {}
func (echo) Receive(_ netsim.Clock, from netsim.NodeID, n int, out *netsim.Outbox[int]) {
	out.Send(from, -n, 0)
}

// answered requires a response to every request, so crashes make it fail.
func answered(h *lab.History) *lab.Failure {
	for i := range h.Calls {
		if c := &h.Calls[i]; c.Answer == nil {
			return &lab.Failure{Kind: lab.KindHistory, Name: "answered", Operation: c.Operation, Explanation: "nobody answers"}
		}
	}
	return nil
}

func laboratory(t *testing.T) *Lab {
	t.Helper()
	system, err := lab.New(lab.Plan[int]{
		Name:  "echo",
		Nodes: lab.Nodes("n", 2, func(netsim.Boot[int]) echo { return echo{} }),
		Clients: lab.Clients[int]{
			Count: 1, Requests: 20, Patience: netsim.Second,
			Next:    func(_ *netsim.Stream, _ netsim.NodeID, number int) int { return number + 1 },
			Answers: func(request, m int) bool { return m == -request },
		},
		History: answered,
	})
	if err != nil {
		t.Fatal(err)
	}
	return &Lab{Systems: []lab.System{system}, Lessons: []Lesson{{Title: "one"}}}
}

// TestAsk sends the same sequence of requests as the page.
func TestAsk(t *testing.T) {
	l := laboratory(t)
	ask := func(question map[string]any) (a pageResponse) {
		t.Helper()
		text, err := json.Marshal(question)
		if err != nil {
			t.Fatal(err)
		}
		if err := json.Unmarshal([]byte(l.HandleJSON(string(text))), &a); err != nil {
			t.Fatal(err)
		}
		return a
	}
	if a := ask(map[string]any{"Do": "about"}); len(a.Systems) != 1 || fmt.Sprint(a.Systems[0].Nodes) != "[n1 n2]" || len(a.Lessons) != 1 {
		t.Errorf("about: %+v", a)
	}
	found := ask(map[string]any{"Do": "sweep", "System": "echo", "Seed": "1", "Seeds": 50})
	if found.Holds || !strings.Contains(found.Headline, "nobody answers") || len(found.Run) == 0 {
		t.Fatalf("no seed fails: %+v", found)
	}
	again := ask(map[string]any{"Do": "run", "Capsule": found.Capsule})
	if again.Digest != found.Digest || again.Headline != found.Headline || len(again.Story) == 0 {
		t.Errorf("the same text is another run: %+v", again)
	}
	small := ask(map[string]any{"Do": "shrink", "Capsule": found.Capsule})
	if small.Holds || len(small.Capsule) >= len(found.Capsule) {
		t.Errorf("it does not get smaller:\n%s", small.Capsule)
	}
	drawn := ask(map[string]any{"Do": "draw", "System": "echo", "Seed": "7"})
	if !strings.Contains(drawn.Capsule, "\nseed 7\n") {
		t.Errorf("drawn: %s", drawn.Capsule)
	}
	for _, bad := range []map[string]any{
		{"Do": "draw", "System": "none", "Seed": "1"}, {"Do": "run", "Capsule": "capsule 1\nnonsense"}, {"Do": "run"}, {"Do": 7},
	} {
		if a := ask(bad); a.Error == "" {
			t.Errorf("%v is taken: %+v", bad, a)
		}
	}
}
