package interleave

import (
	"strconv"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/netsim/program"
	"github.com/sequitur-kv/sequitur/netsim/program/outside"
	"github.com/sequitur-kv/sequitur/netsim/program/web"
)

// parseOutcome parses "STATUS BODY|STATUS BODY|STATE".
func parseOutcome(text string, order ...int) *outcome {
	parts := strings.Split(text, "|")
	o := &outcome{schedule: schedule{order: order}, state: map[string]any{"table": normalize(parts[2])}}
	for _, part := range parts[:2] {
		code, body, _ := strings.Cut(part, " ")
		status, _ := strconv.Atoi(code)
		o.responses = append(o.responses, program.Message{Status: status, Body: body})
	}
	return o
}

func TestCheck(t *testing.T) {
	deposits := []*outcome{parseOutcome("200 1|200 2|2", 0, 1), parseOutcome("200 2|200 1|2", 1, 0), parseOutcome("200 1||1", 0)}
	once := []*outcome{parseOutcome("200|404|gone", 0, 1), parseOutcome("404|200|gone", 1, 0)}
	for name, test := range map[string]struct {
		serial                   []*outcome
		method, concurrent, rule string
	}{
		"second order":        {deposits, "POST", "200 2|200 1|2", ""},
		"lost update":         {deposits, "POST", "200 1|200 2|1", RaceRule},
		"clean conflict":      {deposits, "POST", "200 1|409|1", ""},
		"partial rollback":    {deposits, "POST", "200 1|409|1.5", RaceRule},
		"read after commit":   {deposits, "POST", "200 2|200 2|2", ""},
		"same number to both": {deposits, "POST", "200 1|200 1|2", RaceRule},
		"no response":         {deposits, "POST", "200 1||1", DeadlockRule},
		"redeemed twice":      {once, "POST", "200|200|gone", RaceRule},
		"upsert":              {[]*outcome{parseOutcome("201|200|1", 0, 1), parseOutcome("200|201|1", 1, 0)}, "POST", "201|201|1", ""},
		"two winners":         {[]*outcome{parseOutcome("201 won|200 lost|1", 0, 1), parseOutcome("200 lost|201 won|1", 1, 0)}, "POST", "201 won|201 won|1", RaceRule},
		"created twice":       {[]*outcome{parseOutcome("201|409|1", 0, 1)}, "PUT", "201|201|1", RaceRule},
		"deleted twice":       {once, "DELETE", "200|200|gone", ""},
	} {
		c := call{request: web.Request{Method: test.method}}
		g := &group{search: &search{}, racing: []call{c, c}, symmetric: true, serial: test.serial}
		if rule, text := g.check(parseOutcome(test.concurrent, 0, 1)); rule != test.rule {
			t.Errorf("%s: got %q (%s), want %q", name, rule, text, test.rule)
		}
	}
}

func TestRecordOfRejection(t *testing.T) {
	write := func(text string) program.Statement { return program.Statement{Text: text, Changed: true} }
	insert, conflict, commit := write("insert into app.log"), program.Statement{Text: "update stock"}, program.Statement{Text: "COMMIT"}
	for name, test := range map[string]struct {
		statements       []program.Statement
		log, stock, rule string
	}{
		"audit entry":               {[]program.Statement{conflict, insert, commit}, `["ok","ok","failed"]`, "[9]", ""},
		"missing rollback":          {[]program.Statement{insert, conflict}, `["ok","ok","ok"]`, "[9]", RaceRule},
		"other effect":              {[]program.Statement{conflict, insert}, `["ok","ok","failed"]`, "[8]", RaceRule},
		"other table":               {[]program.Statement{conflict, insert}, `["ok","ok","failed"]`, "[9,1]", RaceRule},
		"one of equal rows changed": {[]program.Statement{conflict, write("update app.log")}, `["ok","failed"]`, "[9]", RaceRule},
		"stale cache":               {[]program.Statement{conflict, insert}, `["ok","ok"]`, "[9]", RaceRule},
		"faulty compensation":       {[]program.Statement{conflict, write("update app.log")}, `["failed"]`, "[9]", RaceRule},
	} {
		alone, o := parseOutcome("200||", 0), parseOutcome("200|409|", 0, 1)
		alone.tables = map[string]any{"table app.log": normalize(`["ok","ok"]`), "table stock": normalize("[9]")}
		o.tables = map[string]any{"table app.log": normalize(test.log), "table stock": normalize(test.stock)}
		alone.state, o.state, o.events = alone.tables, o.tables, []event{{call: 1, statements: test.statements}, {statements: []program.Statement{insert}}}
		if name == "stale cache" { // only the reads differ
			o.state = map[string]any{"GET /stock": normalize("[10]")}
		}
		if rule, _ := groupWithSerial(alone).check(o); rule != test.rule {
			t.Errorf("%s: got %q, want %q", name, rule, test.rule)
		}
	}
}

func TestVolatileFields(t *testing.T) {
	v := volatileFields{}
	v.learn("", normalize(`[{"id":1,"sum":5,"tags":["x"]}]`), normalize(`[{"id":38,"sum":5,"tags":["y"]}]`))
	got := v.format("", normalize(`[{"id":null,"sum":6,"tags":["a","b"]},{"id":2,"at":"2026-01-31T00:00:04.5Z"}]`))
	if want := "[{at=2026-01-31T00:*Z id=*}, {id=null sum=6 tags=[*, *]}]"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func groupWithSerial(o *outcome) *group {
	return &group{search: &search{}, racing: make([]call, 2), symmetric: true, serial: []*outcome{o}}
}

func TestFailureThatDoesNotRecur(t *testing.T) {
	good, bad := parseOutcome("200|200|2", 0, 1), parseOutcome("200|200|1", 0, 1)
	g := groupWithSerial(good)
	if f := g.confirm(bad, good); f != nil || g.undecided == nil {
		t.Errorf("race: got finding %v, undecided %q", f, g.undecided)
	}
	bad.violation = &outside.CheckError{Query: "select 1"}
	if f := g.confirm(bad, good); f == nil || f.Rule != outside.CheckRule {
		t.Errorf("failed check: got finding %v", f)
	}
}

func TestGeneratedValues(t *testing.T) {
	for name, c := range map[string]struct{ serial, noisy, same, different string }{
		"keys":         {`{"k_a":{"n":1,"x":"a"}}`, `{"k_b":{"n":1,"x":"b"}}`, `{"k_c":{"n":1,"x":"c"}}`, `{"k_c":{"n":2,"x":"c"}}`},
		"appended IDs": {"a,b", "c,d", "e,f", "e"},
		"numeric code": {"a1b2c3d4", "ffe0ab12", "48210937", "null"},
		"Unix time":    {"1772409604", "1772409607", "1772409605", "1769817605"},
	} {
		v := volatileFields{}
		v.learn("", normalize(c.serial), normalize(c.noisy))
		want, same, different := v.format("", normalize(c.serial)), v.format("", normalize(c.same)), v.format("", normalize(c.different))
		if same != want || different == want {
			t.Errorf("%s: want %s to equal %s, but not %s", name, want, same, different)
		}
	}
}

func TestIgnoredAmounts(t *testing.T) {
	read := func(call int, paid string) event {
		return event{call: call, statements: []program.Statement{{Text: "select * from table", Result: "id=1 paid=" + paid}}}
	}
	write := func(changed bool) event {
		return event{statements: []program.Statement{{Text: "update table set paid = $1", Changed: changed}}}
	}
	stale := []event{read(0, "0"), read(1, "0"), write(true), write(true)}
	for name, c := range map[string]struct {
		events              []event
		check               string
		undecided, warnings int
	}{
		"stale read": {stale, "select code from table", 1, 0},
		"checked":    {stale, "select paid from table", 0, 1},
		"locked":     {[]event{read(0, "0"), write(true), read(1, "3"), write(true)}, "", 0, 1},
		"retried":    {[]event{read(0, "0"), read(1, "0"), write(true), write(false), read(0, "3"), write(true)}, "", 0, 1},
	} {
		g := groupWithSerial(parseOutcome(`200|200|[{"id":1,"code":"a","paid":14}]`, 0, 1))
		o := parseOutcome(`200|200|[{"id":2,"code":"b","paid":7}]`, 0, 1)
		g.volatile, g.Checks, o.events = volatileFields{}, []string{c.check}, c.events
		g.volatile.learn("", g.serial[0].state, o.state)
		if rule, _ := g.check(o); rule != "" || len(g.undecided) != c.undecided || len(g.result.Warnings) != c.warnings {
			t.Errorf("%s: got rule %q, undecided %q and warnings %v", name, rule, g.undecided, g.result.Warnings)
		}
	}
}

func TestPartialUpdates(t *testing.T) {
	calls := partialUpdates(web.Request{Method: "PATCH", Body: `{"a":"$value","id":1, "b":"x,$value"}`})
	if len(calls) != 2 || calls[0].request.Body != `{"id":1, "b":"x,$value"}` || calls[1].request.Body != `{"a":"$value","id":1}` {
		t.Errorf("got %+v", calls)
	}
}

func TestLostExpiry(t *testing.T) {
	leaving := func(persistentKeys, command string, order ...int) *outcome {
		o := parseOutcome("200|200|", order...)
		o.persistentKeys, o.events = strings.Fields(persistentKeys), []event{{statements: []statement{{Text: command}}}}
		return o
	}
	expiring := leaving("total", "EXPIRE hits 60", 0, 1)
	for name, test := range map[string]struct {
		serial     []*outcome
		keys, want string
	}{
		"lost":             {[]*outcome{expiring}, "hits total", "hits"},
		"kept":             {[]*outcome{expiring}, "total", ""},
		"other cached key": {[]*outcome{expiring}, "hit total", ""},
		"other order":      {[]*outcome{expiring, leaving("hits total", "INCR hits", 1, 0)}, "hits total", ""},
	} {
		g := &group{search: &search{}, serial: test.serial}
		if got := g.lostExpiry(leaving(test.keys, "INCR hits", 0, 1)); got != test.want {
			t.Errorf("%s: got the key %q, want %q", name, got, test.want)
		}
	}
}
