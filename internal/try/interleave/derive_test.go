package interleave

import (
	"slices"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/internal/try/routes"
	"github.com/sequitur-kv/sequitur/netsim/program"
	"github.com/sequitur-kv/sequitur/netsim/program/web"
)

func TestChoices(t *testing.T) {
	s := search{Options: Options{Routes: []routes.Route{{
		Method: "POST", Path: "/orders", Body: routes.JSON, Query: []routes.Field{{Name: "mode", Hints: []string{"a b"}}},
		Fields: []routes.Field{
			{Name: "level", Kind: routes.Integer, OneOf: []string{"1", "2"}},
			{Name: "tags", Kind: routes.List, Fields: []routes.Field{{OneOf: []string{"x", "y"}}}},
			{Name: "side", OneOf: []string{"buy"}},
		},
	}}}}
	r := web.Request{Method: "POST", Path: "/orders", Body: `{"level": 1,"tags":["y"]}`}
	var got []string
	for _, c := range s.choices(r) {
		got = append(got, withText(r, c.text).String())
	}
	want := []string{
		`POST /orders {"level": 2,"tags":["y"]}`, `POST /orders {"level": 1,"tags":["x"]}`,
		`POST /orders {"side":"buy","level": 1,"tags":["y"]}`, `POST /orders?mode=a%20b {"level": 1,"tags":["y"]}`,
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestNumbersSeen(t *testing.T) {
	s := search{Options: Options{Script: web.Requests{{}}}, profiles: []profile{{exchange: exchange{
		statements: []statement{{Result: "id=7, quota=500, used=120.50, created_at=1767225600, day=2026-01-01"}, {Result: "UPDATE 3"}},
		response:   program.Message{Body: `{"owner_id":9,"left":"40"}`},
	}}}}
	if got, want := s.numbersSeen(0), []float64{500, 120.5, 40, 379.5, 460, 80.5}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestIssuedValues(t *testing.T) {
	for name, e := range map[string]exchange{
		"member":    {response: program.Message{Body: `{"data":{"refresh":"k7-Qx_9.b=="}}`}},
		"link":      {response: program.Message{Body: `{"url":"https://example.com/join/k7-Qx_9.b=="}`}},
		"cookie":    {response: program.Message{Header: "Set-Cookie: renewal=k7-Qx_9.b==; Path=/\n"}},
		"header":    {response: program.Message{Header: "X-Refresh-Token: k7-Qx_9.b==\n"}},
		"log":       {output: []string{`msg="mail sent" link=/reset?token=k7-Qx_9.b== to=ann`}},
		"parameter": {statements: []statement{{Text: "insert into t values ($1)", Parameters: []string{"k7-Qx_9.b=="}, Changed: true}}},
		"Redis":     {statements: []statement{{Text: "SET reset:k7-Qx_9.b== 1", Changed: true}}},
	} {
		all := e.issuedValues()
		i := slices.IndexFunc(all, func(i issued) bool { return i.value == "k7-Qx_9.b==" })
		if i < 0 {
			t.Errorf("%s: the token is not among %v", name, all)
			continue
		}
		var known web.Responses
		e.request.Captures = "token1=header " + all[i].place
		if e.recordTokens(&known); known.Fill(program.Message{Body: "$token1"}).Body != all[i].value {
			t.Errorf("%s: the placeholder does not resolve", name)
		}
	}
}

func TestUnexplainedError(t *testing.T) {
	for name, test := range map[string]struct {
		serial, concurrent, header string
		symmetric                  bool
		want                       int
	}{
		"duplicate key":      {"200|409|", "500|200|", "", true, 0},
		"also serially":      {"200|500|", "500|200|", "", true, -1},
		"another 5xx":        {"200|503|", "500|200|", "", true, -1},
		"the other request":  {"200|500|", "500|200|", "", false, 0},
		"load shedding":      {"200|200|", "503|200|", "", true, -1},
		"retry advice":       {"200|200|", "500|200|", "Retry-After: 1\n", true, -1},
		"rejection in a 200": {"200|200|", `200 {"success":false}|200|`, "", true, -1},
	} {
		g, o := groupWithSerial(parseOutcome(test.serial, 0, 1)), parseOutcome(test.concurrent, 0, 1)
		g.symmetric, o.responses[0].Header = test.symmetric, test.header
		if got := g.unexplainedError(o); got != test.want {
			t.Errorf("%s: got call %d, want %d", name, got, test.want)
		}
	}
}

// parseJobOutcome parses a response, a row, and statements that start with A (the request) or B (the job).
func parseJobOutcome(plan jobSchedule, response, row string, steps ...string) *jobOutcome {
	o := &jobOutcome{plan: plan, outcome: parseOutcome(response+"||", 0)}
	o.tables = map[string]any{"table t": normalize("[" + row + "]")}
	for _, step := range steps {
		s := statement{Text: step[2:], Changed: strings.HasPrefix(step[2:], "update")}
		o.events = append(o.events, event{call: int(step[0] - 'A'), statements: []statement{s}})
	}
	return o
}

func TestJobCheck(t *testing.T) {
	const (
		read, poll     = "A select s from t", "B select id from t"
		claim, finish  = "B update t set s = 'running'", "B update t set s = 'done'"
		cancel, flag   = "A update t set s = 'canceled'", "A update t set stop = true"
		ask            = "A update t set s = 'canceling'"
		canceled, done = `{"s":"canceled"}`, `{"s":"done"}`
	)
	during, paused := jobSchedule{pauseJob: 2}, jobSchedule{pauseRequest: 1}
	last := parseJobOutcome(jobSchedule{burst: 1}, "409", done, poll, claim, finish, read)
	for name, test := range map[string]struct {
		response, firstRow, write string
		concurrent                *jobOutcome
		want                      string
	}{
		"overwritten":        {"200", canceled, cancel, parseJobOutcome(during, "200", done, poll, claim, read, cancel, finish), RaceRule},
		"only accepted":      {"202", canceled, cancel, parseJobOutcome(during, "202", done, poll, claim, read, cancel, finish), ""},
		"job yields":         {"200", canceled, cancel, parseJobOutcome(during, "200", `{"s":"canceled","n":1}`, poll, claim, read, cancel), ""},
		"too late to stop":   {"200", `{"s":"new","stop":true}`, flag, parseJobOutcome(during, "200", `{"s":"done","stop":true}`, poll, claim, read, flag, finish), ""},
		"intermediate state": {"200", canceled, ask, parseJobOutcome(during, "200", done, poll, claim, read, ask, finish), ""},
		"stale check":        {"200", canceled, cancel, parseJobOutcome(paused, "200", `{"s":"canceled","n":1}`, read, poll, claim, finish, cancel), RaceRule},
		"clean conflict":     {"200", canceled, cancel, parseJobOutcome(paused, "409", done, read, poll, claim, finish), ""},
	} {
		first := parseJobOutcome(jobSchedule{}, test.response, test.firstRow, read, test.write, poll)
		trial := jobTrial{search: &search{}, bursts: []burst{{statements: []statement{{}}}}, serial: []*jobOutcome{first, last}}
		trial.outcomes = map[jobSchedule]*jobOutcome{first.plan: first, last.plan: last, test.concurrent.plan: test.concurrent}
		if got, text := trial.check(test.concurrent.plan); got != test.want {
			t.Errorf("%s: got %q (%s), want %q", name, got, text, test.want)
		}
	}
}
