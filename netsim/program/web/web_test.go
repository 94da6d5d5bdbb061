//go:build !js && !wasip1

package web

import (
	"slices"
	"testing"

	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
	"github.com/sequitur-kv/sequitur/netsim/program"
)

var service = Requests{
	{Method: "PUT", Path: "/value", Body: `{"v":"$value"}`},
	{Path: "/value"},
	{Method: "DELETE", Path: "/value"},
	{Method: "POST", Path: "/list", Body: "n=$number", Adds: true},
	{Path: "/list"},
}

// call returns a call that starts at second at and takes half a second.
func call(at int, request, value, status int, body string) lab.Call {
	c := lab.Call{
		Operation: at, Node: "s1", Request: service[request].expand(value%valuesPerClient*len(service)+request+1, value),
		Invoked: netsim.Time(at) * netsim.Second, Returned: netsim.Time(at)*netsim.Second + netsim.Second/2,
	}
	if status != 0 {
		c.Answer = program.Message{ID: at, Status: status, Body: body}
	}
	return c
}

func TestJudge(t *testing.T) {
	const put, get, remove, add, list = 0, 1, 2, 3, 4
	for name, test := range map[string]struct {
		calls []lab.Call
		rule  string
	}{
		"right":              {[]lab.Call{call(1, put, 10001, 200, ""), call(2, get, 0, 200, `{"is":"v10001"}`)}, ""},
		"lost":               {[]lab.Call{call(1, put, 10001, 200, ""), call(2, get, 0, 404, "")}, "answered and then lost"},
		"lost, as a number":  {[]lab.Call{call(1, put, 10001, 200, ""), call(2, get, 0, 200, "v100011")}, "answered and then lost"},
		"removed":            {[]lab.Call{call(1, put, 10001, 200, ""), call(2, remove, 0, 0, ""), call(3, get, 0, 404, "")}, ""},
		"was removed before": {[]lab.Call{call(1, remove, 0, 200, ""), call(2, put, 10001, 200, ""), call(3, get, 0, 404, "")}, "answered and then lost"},
		"unknown":            {[]lab.Call{call(1, put, 10001, 503, ""), call(2, get, 0, 404, "")}, ""},
		"a read that failed": {[]lab.Call{call(1, put, 10001, 200, ""), call(2, get, 0, 500, "")}, ""},
		"back": {[]lab.Call{call(1, put, 10001, 200, ""), call(2, put, 10002, 200, ""), call(3, get, 0, 200, "v10001")},
			"back in time"},
		"late, then gone": {[]lab.Call{call(1, put, 10001, 0, ""), call(2, get, 0, 200, "v10001"), call(3, get, 0, 404, "")}, "linearizability"},
		"both":            {[]lab.Call{call(1, add, 10001, 200, ""), call(2, add, 10002, 200, ""), call(3, list, 0, 200, "[10001,10002]")}, ""},
		"one is gone":     {[]lab.Call{call(1, add, 10001, 200, ""), call(2, add, 10002, 200, ""), call(3, list, 0, 200, "[10002]")}, "answered and then lost"},
		"silent":          {[]lab.Call{call(1, get, 0, 404, ""), call(17, get, 0, 0, ""), call(18, get, 0, 503, ""), call(19, get, 0, 0, "")}, "answers again"},
	} {
		f := service.Judge(&lab.History{Calls: test.calls, Clients: []string{"c1"}, Healed: 10 * netsim.Second, End: 20 * netsim.Second})
		if f.Rule() != test.rule {
			t.Errorf("%s: %q, want %q", name, f.Rule(), test.rule)
		}
	}
}

// TestValues checks that no value is written twice.
func TestValues(t *testing.T) {
	clients, written := service.Clients(3), map[string]bool{}
	draw := netsim.Seed(1).Stream("test")
	for client := range netsim.NodeID(3) {
		for number := range 50 {
			m := clients.Next(&draw, client, number)
			request, value := service.templateAndValue(&m)
			if request == nil || request.expand(m.ID, value) != m {
				t.Fatalf("%v is not known again", m)
			}
			if value != 0 && written[valueText(value)] {
				t.Errorf("%v is written twice", value)
			}
			written[valueText(value)] = true
		}
	}
}

// TestCreatedResource checks that a created resource is tracked by the ID in the response.
func TestCreatedResource(t *testing.T) {
	notes := Requests{{Method: "POST", Path: "/notes", Body: `{"text":"$value"}`, Key: "/notes/$id"}, {Path: "/notes/$id"}}
	made := program.Message{Status: 201, Body: `{"note":{"by":{"id":"x"},"id":17}}`}
	clients := notes.Clients(1)
	for body, rule := range map[string]string{`{"text":"v10000"}`: "", `{"text":""}`: "answered and then lost"} {
		h := lab.History{Clients: []string{"c1"}, Healed: 10 * netsim.Second, End: 20 * netsim.Second}
		for at, answer := range []program.Message{made, {Status: 200, Body: body}} {
			asked := notes[at].expand(at*len(notes)+at+1, 10000+at)
			h.Calls = append(h.Calls, lab.Call{
				Operation: at + 1, Request: clients.Fill(asked, h.Calls), Answer: answer,
				Invoked: netsim.Time(2*at) * netsim.Second, Returned: netsim.Time(2*at+1) * netsim.Second,
			})
		}
		if path := h.Calls[1].Request.(program.Message).Path; path != "/notes/17" {
			t.Errorf("it asks for %s", path)
		}
		if f := notes.Judge(&h); f.Rule() != rule {
			t.Errorf("%s: %q, want %q", body, f.Rule(), rule)
		}
	}
}

// TestTraits checks that each option of a Request exempts the anomalies that it explains, and no others.
func TestTraits(t *testing.T) {
	const add, list = 3, 4
	repeated := func(c lab.Call) lab.Call {
		m := c.Request.(program.Message)
		m.ID += retryStride * len(service)
		c.Request = m
		return c
	}
	added, empty := call(1, add, 10001, 200, ""), func(at int) lab.Call { return call(at, list, 0, 200, "[]") }
	for name, test := range map[string]struct {
		write, read Request
		calls       []lab.Call
		rule        string
	}{
		"twice":           {Request{As: "n"}, Request{Lists: "n"}, []lab.Call{added, call(2, list, 0, 200, `{"all":[{"n":10001},{"n":10001}]}`)}, DuplicateWrite},
		"twice, unknown":  {Request{As: "n"}, Request{Lists: "n"}, []lab.Call{call(1, add, 10001, 0, ""), call(2, list, 0, 200, "10001\n10001\n")}, DuplicateWrite},
		"in two members":  {Request{As: "n"}, Request{Lists: "n"}, []lab.Call{added, call(2, list, 0, 200, `[{"n":10001,"m":10001}]`)}, ""},
		"in a time":       {Request{As: "n"}, Request{Lists: "n"}, []lab.Call{added, call(2, list, 0, 200, `[{"n":10001},{"at":"0:00.10001"}]`)}, ""},
		"back later":      {Request{}, Request{}, []lab.Call{added, empty(2), call(3, list, 0, 200, "[10001]")}, WrongAnswer},
		"in the queue":    {Request{Late: 5 * netsim.Second}, Request{}, []lab.Call{added, empty(14)}, ""},
		"never arrives":   {Request{Late: 5 * netsim.Second}, Request{}, []lab.Call{added, empty(16)}, LostWrite},
		"expired":         {Request{Lasts: 3 * netsim.Second}, Request{}, []lab.Call{added, empty(4)}, ""},
		"before it is to": {Request{Lasts: 3 * netsim.Second}, Request{}, []lab.Call{added, empty(3)}, LostWrite},
		"taken":           {Request{}, Request{Takes: true}, []lab.Call{added, call(2, list, 0, 0, ""), empty(3)}, ""},
		"absent, by 422":  {Request{}, Request{Absent: 422}, []lab.Call{added, call(2, list, 0, 422, "")}, LostWrite},
		"the same words":  {Request{}, Request{Absent: 400, Says: "no note"}, []lab.Call{added, call(2, list, 0, 400, `"no note 17"`)}, LostWrite},
		"other words":     {Request{}, Request{Absent: 400, Says: "no note"}, []lab.Call{added, call(2, list, 0, 400, "no database")}, ""},
		"an error":        {Request{}, Request{Absent: 500}, []lab.Call{added, call(2, list, 0, 500, ""), repeated(call(3, list, 0, 500, "")), call(14, 1, 0, 200, ""), call(15, list, 0, 500, "")}, ""},
		"absent, by 500":  {Request{}, Request{Absent: 500}, []lab.Call{added, call(14, 1, 0, 200, ""), call(15, list, 0, 500, ""), repeated(call(16, list, 0, 500, ""))}, LostWrite},
		"never taken":     {Request{}, Request{Takes: true}, []lab.Call{added, empty(3)}, LostWrite},
	} {
		r := slices.Clone(service)
		r[list].Absent, r[list].Says = test.read.Absent, test.read.Says
		r[add].As, r[add].Late, r[add].Lasts, r[list].Lists, r[list].Takes = test.write.As, test.write.Late, test.write.Lasts, test.read.Lists, test.read.Takes
		if f := r.Judge(&lab.History{Calls: test.calls, Clients: []string{"c1"}, Healed: 10 * netsim.Second, End: 20 * netsim.Second}); f.Rule() != test.rule {
			t.Errorf("%s: %q, want %q", name, f.Rule(), test.rule)
		}
	}
}

// TestReadBack checks that rejected writes are not counted as acknowledged, and unread writes not as read back.
func TestReadBack(t *testing.T) {
	const put, get = 0, 1
	h := lab.History{Calls: []lab.Call{call(1, put, 10001, 400, ""), call(2, get, 0, 404, ""), call(3, put, 10002, 200, ""), call(4, put, 10003, 200, ""), call(5, get, 0, 200, "v10003")}}
	for calls, want := range map[int][2]int{2: {0, 0}, 4: {2, 0}, 5: {2, 1}} {
		if acknowledged, shown := service.ReadBack(&lab.History{Calls: h.Calls[:calls]}); [2]int{acknowledged, shown} != want {
			t.Errorf("%d calls: %d and %d", calls, acknowledged, shown)
		}
	}
}

// TestPrerequisites checks that a client logs in, creates prerequisites, retries a request without a response, and logs
// in again.
func TestPrerequisites(t *testing.T) {
	const token = "Authorization: $login_token"
	r := Requests{
		{Method: "POST", Path: "/signup", Body: "$client", Opens: true}, {Method: "POST", Path: "/login", Opens: true, As: "login"},
		{Method: "POST", Path: "/notes", Header: token, Body: "$value", As: "note", Repeats: true}, {Path: "/notes/$note_id", Header: token},
	}
	var calls []lab.Call
	for i, step := range []struct {
		want   string
		status int
		body   string
	}{
		{"POST /signup 3", 409, ""}, {"POST /login", 200, `{"token":"t"}`}, {"POST /notes (Authorization: t) v30002", 0, ""},
		{"POST /notes (Authorization: t) v30002", 201, `{"id":7}`}, {"GET /notes/7 (Authorization: t)", 401, ""}, {"POST /signup 3", 409, ""},
	} {
		m := r.prepareMessage(r.newMessage(3, 3*valuesPerClient+i), calls)
		if m.String() != step.want || slices.ContainsFunc(calls, func(c lab.Call) bool { return c.Request.(program.Message).ID == m.ID }) {
			t.Fatalf("request %d is %s, with the number %d", i, m, m.ID)
		}
		calls = append(calls, lab.Call{Request: m, Answer: program.Message{Status: step.status, Body: step.body}})
	}
}

func TestStatus(t *testing.T) {
	for body, want := range map[string]int{
		`{"code":500,"msg":"no database"}`: 500, `{"success":false}`: 500, `{"error":"no"}`: 500, `{"code":401,"message":"who?"}`: 401, `{"errno":-1,"errmsg":"x"}`: 500,
		`{"code":0,"msg":"ok"}`: 200, `{"code":200,"message":"ok"}`: 200, `{"error":null,"id":1}`: 200, `{"error":""}`: 200, `{"code":30001}`: 200, `[{"ok":false}]`: 200,
	} {
		if got := Status(program.Message{Status: 200, Body: body}); got != want {
			t.Errorf("%s: %d", body, got)
		}
	}
}

// TestPartialOutage checks that a service fails if it stops accepting writes or serving one read, even though other
// requests succeed.
func TestPartialOutage(t *testing.T) {
	const put, get, list = 0, 1, 4
	for broken, rule := range map[int]string{put: NoRecovery, list: NoRecovery, -1: ""} {
		calls := []lab.Call{call(1, put, 10001, 200, ""), call(2, list, 0, 200, "[]")}
		for at := 40; at < 60; at++ {
			status := map[bool]int{true: 500, false: 200}
			calls = append(calls, call(at, put, 10001, status[broken == put], ""), call(at, get, 0, 200, "v10001"), call(at, list, 0, status[broken == list], "[]"))
		}
		if f := service.Judge(&lab.History{Calls: calls, Clients: []string{"c1"}, Healed: 10 * netsim.Second, End: 80 * netsim.Second}); f.Rule() != rule {
			t.Errorf("request %d fails: %q", broken, f.Rule())
		}
	}
}

// TestSameID checks that a new resource may reuse an ID only after a delete.
func TestSameID(t *testing.T) {
	notes := Requests{{Method: "POST", Path: "/notes", Body: "$value", Key: "/notes/$id", Distinct: true}, {Method: "DELETE", Path: "/notes/$id"}}
	for rule, asks := range map[string][]int{LostWrite: {0, 0}, "": {0, 1, 0}} {
		h := lab.History{Clients: []string{"c1"}, Healed: 10 * netsim.Second, End: 20 * netsim.Second}
		for at, i := range asks {
			h.Calls = append(h.Calls, lab.Call{
				Operation: at + 1, Request: notes.prepareMessage(notes.newMessage(i, 10000+at), h.Calls), Answer: program.Message{Status: 200, Body: `{"id":1}`},
				Invoked: netsim.Time(2*at) * netsim.Second, Returned: netsim.Time(2*at+1) * netsim.Second,
			})
		}
		if f := notes.Judge(&h); f.Rule() != rule {
			t.Errorf("%v: %q", asks, f.Rule())
		}
	}
}

// TestValueWithinWord checks that a write is recognized if letters follow its value.
func TestValueWithinWord(t *testing.T) {
	for _, body := range []string{"$value_draft", "$numberkg"} {
		r := Requests{{Method: "PUT", Path: "/value", Body: body}, {Path: "/value"}}
		write := r.newMessage(0, 10001)
		for read, rule := range map[string]string{write.Body: "", "": LostWrite} {
			calls := []lab.Call{call(1, 0, 0, 200, ""), call(2, 0, 0, 200, read)}
			calls[0].Request, calls[1].Request = write, r.newMessage(1, 10002)
			if f := r.Judge(&lab.History{Calls: calls, Clients: []string{"c1"}, Healed: 10 * netsim.Second, End: 20 * netsim.Second}); f.Rule() != rule {
				t.Errorf("%s, read as %q: got %q, want %q", body, read, f.Rule(), rule)
			}
		}
	}
}

// TestCaptureOfUnreadableWrite checks that a request provides its placeholders even if no read can return its value.
func TestCaptureOfUnreadableWrite(t *testing.T) {
	r := Requests{{Method: "POST", Path: "/users", Body: "user$number", As: "user"}, {Path: "/users/$user_id"}}
	created := lab.Call{Request: r.newMessage(0, 10001), Answer: program.Message{Status: 201, Body: `{"id":7}`}}
	if got := r.prepareMessage(r.newMessage(1, 10002), []lab.Call{created}); got.Path != "/users/7" {
		t.Errorf("got %s, want GET /users/7", got)
	}
}
