package interleave

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"reflect"
	"regexp"
	"slices"

	"github.com/sequitur-kv/sequitur/internal/try/stepper"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/program"
	"github.com/sequitur-kv/sequitur/netsim/program/outside"
	"github.com/sequitur-kv/sequitur/netsim/program/web"
)

const (
	responseTimeout = 30 * netsim.Second
	settleTime      = 3 * netsim.Second  // for background work, before the state is read
	catchUpTime     = 60 * netsim.Second // for slow background work, before wrong data is reported
)

// An exchange is a call that has been sent.
type exchange struct {
	call
	sent, response program.Message
	statements     []program.Statement
	output         []string // the lines that the service printed meanwhile
	duration       netsim.Time
}

type statement = program.Statement

func succeeded(s statement) bool { return !s.Failed }

func isSuccess(response program.Message) bool {
	return response.Status != 0 && web.Status(response) < http.StatusBadRequest
}

func (e *exchange) succeeded() bool { return isSuccess(e.response) }

func (e *exchange) tookEffect() bool { return e.succeeded() && changesData(e.statements) }

func changesData(statements []program.Statement) bool {
	return slices.ContainsFunc(statements, func(s program.Statement) bool { return s.Changed })
}

// A run is one simulation. Its methods record their errors in the search.
type run struct {
	*search
	sim     *stepper.Simulation
	history []exchange
}

// start starts the service. Each value of noise gives other random numbers, times and latencies.
func (s *search) start(noise int) *run {
	s.Progress(int(s.runs.Add(1)))
	sim, err := stepper.New(s.ctx, s.Machines, netsim.Seed(1+noise), netsim.Time(1+noise)*netsim.Millisecond/2)
	if err != nil {
		panic(err) // a bug: these machines have run before
	}
	r := &run{search: s, sim: sim}
	r.wait(s.Startup+netsim.Time(noise)*1370*netsim.Millisecond, nil)
	return r
}

// startAfter starts the service and sends the steps of a setup.
func (s *search) startAfter(setup []int) *run {
	r := s.start(0)
	r.sendAll(s.calls(setup, 0))
	return r
}

// sendText sends call number n of a step, with another text.
func (r *run) sendText(step int, text string, n int) exchange {
	request := withText(r.Script[step], text)
	request.As, request.Captures = "", ""
	return r.sendAll([]call{{request, 0, racingValues + n}})[0]
}

// wait advances the simulation by limit, or until done, if it is not nil, returns true.
func (r *run) wait(limit netsim.Time, done func() bool) {
	if !r.fail(nil) {
		r.fail(r.sim.WaitFor(limit, func() bool { return done != nil && done() }))
	}
}

func (r *run) hasCrashed() bool { return program.NoCrashes(r.sim.World) != nil }

// rehearse sends calls, the last of which is of step, one at a time in a new run. After a crash, it adds a task that
// reproduces and reports it.
func (s *search) rehearse(step int, calls []call) []exchange {
	r := s.start(0)
	defer r.sim.Close()
	exchanges := r.sendAll(calls)
	if last := len(calls) - 1; r.hasCrashed() {
		repeat := func() *group { return s.newGroup(calls[:last], []call{calls[last], calls[last]}, true, settleTime) }
		s.crashes = append(s.crashes, newTask(repeat, step))
	}
	return exchanges
}

var clientPlaceholder = regexp.MustCompile(`\$client\b`)

// message expands the placeholders of c, and reports whether those in its path have values.
func (r *run) message(c call) (m program.Message, resolved bool) {
	var known web.Responses
	for i := range r.history {
		if e := &r.history[i]; e.actor == 0 || e.actor == c.actor {
			known.Record(&e.request, e.value, e.response)
			e.recordTokens(&known)
		}
	}
	request := withText(c.request, clientPlaceholder.ReplaceAllString(joined(&c.request), fmt.Sprint(1+c.actor)))
	return known.Fill(request.With(c.value)), known.Unresolved(request.Path) == ""
}

// noData matches statements that neither read nor write data, so that a pause after them changes nothing.
var noData = regexp.MustCompile(`(?i)^\s*((begin|start transaction|set (names|session|local|transaction)|savepoint|deallocate)\b[^;]*;?|multi)\s*$`)

func usesData(s program.Statement) bool { return !noData.MatchString(s.Text) }

var writeWithQuery = regexp.MustCompile(`(?is)\b(insert|update|delete)\b.*\bselect\b|^\W*with\b`)

// readsAndWrites reports whether a statement changes data depending on a query, like an insert of the highest number plus
// one. It is not atomic, because the query does not see the uncommitted changes of others.
func readsAndWrites(s statement) bool { return s.Changed && writeWithQuery.MatchString(s.Text) }

// sendAll sends calls one at a time.
func (r *run) sendAll(calls []call) []exchange {
	for _, c := range calls {
		e := exchange{call: c}
		e.sent, _ = r.message(c)
		r.sim.OnStatements = func(response program.ServerResponse) { e.statements = append(e.statements, response.Statements...) }
		begin, printed, id := r.sim.Now(), len(r.sim.Service().Output()), r.sim.Send(0, e.sent)
		r.wait(responseTimeout, func() bool { return r.sim.Response(id).Status != 0 })
		e.response, r.sim.OnStatements = r.sim.Response(id), nil
		e.statements, e.duration, e.output = filter(e.statements, usesData), r.sim.Now()-begin, r.sim.Service().Output()
		if printed <= len(e.output) { // otherwise the node has dropped old lines
			e.output = e.output[printed:]
		}
		r.history = append(r.history, e)
		r.wait(r.Pace, nil)
	}
	return r.history[len(r.history)-len(calls):]
}

// A schedule determines how the racing calls of a group run. Each starts when the one before it has finished, is
// paused, or is blocked. The paused calls then resume in the same order.
type schedule struct {
	order  []int // indexes of the calls
	pauses []int // for the first calls in order, the number of the database response that is held; nil if serial
	noise  int   // see search.start; also changes the generated IDs
	spaced bool  // background work gets time to run between the calls
	traced bool  // record the stack of each statement
	// uncommitted, if not empty, is a statement of the first call whose implicit commit waits for the other calls.
	uncommitted string
}

// An outcome is the result of a schedule.
type outcome struct {
	schedule
	setup           []exchange
	sent, responses []program.Message // by index of the call
	changed         bool              // the racing calls changed data
	tables          map[string]any
	state           map[string]any // the tables, and the responses to all reads
	persistentKeys  []string       // the Redis keys without an expiry
	violation       error          // a crash or a failed check
	events          []event
	points          int                 // the number of places at which the first call can be paused
	duration        netsim.Time         // of the racing calls
	latency         map[int]netsim.Time // of each call that got a response
}

// An event is a response of a database, or the response to the call if it has no statements.
type event struct {
	call       int // the call that was started or resumed last
	statements []program.Statement
	node       netsim.NodeID
	stack      string
}

func (o *outcome) succeeded(call int) bool { return isSuccess(o.responses[call]) }

// run runs the setup and then the racing calls.
func (g *group) run(plan schedule) *outcome {
	r := g.start(plan.noise)
	defer r.sim.Close()
	o := &outcome{schedule: plan, setup: r.sendAll(g.setup), responses: make([]program.Message, len(g.racing))}
	for _, c := range g.racing {
		m, _ := r.message(c)
		o.sent = append(o.sent, m)
	}
	if !g.prompt {
		r.wait(settleTime/2, nil)
	}
	if plan.noise > 0 {
		r.fail(outside.SkipIDs(r.sim.World, 37*plan.noise))
	}
	var before map[string]any // reveals the writes of stored functions, which look like reads
	if len(g.serial) == 0 && !r.fail(nil) {
		before = r.readTables()
	}
	begin, blockedAfter := r.sim.Now(), responseTimeout
	if plan.pauses != nil {
		blockedAfter = g.longest + 20*netsim.Millisecond
	}
	r.race(o, blockedAfter)
	o.duration = r.sim.Now() - begin
	r.wait(g.settle+netsim.Second-o.duration%netsim.Second, nil) // periodic jobs run equally often in most schedules
	if !r.fail(nil) {
		r.observe(o, g.racing)
	}
	o.changed = o.changed || before != nil && !reflect.DeepEqual(before, o.tables)
	return o
}

// race sends the racing calls. A call that has not finished after blockedAfter is waiting for a paused one.
func (r *run) race(o *outcome, blockedAfter netsim.Time) {
	ids, held := map[int]int{}, map[int]*program.ServerResponse{}
	sentAt := map[int]netsim.Time{}
	o.latency = map[int]netsim.Time{}
	var current, seen, pauseAt int
	var gateway netsim.NodeID
	commit, err := r.sim.DelayCommit(o.uncommitted)
	r.fail(err)
	r.sim.OnStatements = func(response program.ServerResponse) {
		if response.Statements[0].Text == o.uncommitted {
			gateway = response.Gateway
		}
		e := event{call: current, statements: response.Statements, node: response.Client}
		o.changed = o.changed || changesData(response.Statements)
		if o.traced {
			e.stack = response.Stack(r.sim.World)
		}
		if o.events = append(o.events, e); slices.ContainsFunc(response.Statements, usesData) {
			if seen++; seen == pauseAt {
				response.Hold()
				held[current] = &response
			}
		}
	}
	stopped := func() bool {
		for _, i := range o.order {
			if response := r.sim.Response(ids[i]); response.Status != o.responses[i].Status {
				o.responses[i], o.events = response, append(o.events, event{call: i})
				o.latency[i] = r.sim.Now() - sentAt[i]
			}
		}
		return o.responses[current].Status != 0 || held[current] != nil
	}
	for position, i := range o.order {
		if current, seen, pauseAt = i, 0, 0; position < len(o.pauses) {
			pauseAt = o.pauses[position]
		}
		ids[i], sentAt[i] = r.sim.Send(r.replica*netsim.NodeID(i%2), o.sent[i]), r.sim.Now()
		if r.wait(blockedAfter, stopped); position == 0 {
			o.points = seen
		}
		if o.spaced {
			r.wait(settleTime, nil)
		}
	}
	if pauseAt = 0; !r.fail(commit()) && gateway != 0 {
		r.sim.Send(gateway, program.Message{})
	}
	for _, timeout := range []netsim.Time{blockedAfter, responseTimeout} {
		for _, current = range o.order {
			if held[current] != nil {
				r.sim.Release(*held[current])
				held[current] = nil
			}
			r.wait(timeout, stopped)
		}
	}
	r.sim.OnStatements = nil
}

// readTables returns the normalized rows of each table. Because generated IDs are ignored, it also lists a column
// whenever it repeats an ID. That reveals two rows that belong to the same parent by mistake.
func (r *run) readTables() map[string]any {
	tables, err := outside.Snapshot(r.sim.World)
	r.fail(err)
	state := map[string]any{}
	for name, rows := range tables {
		list, seen, repeated := make([]any, len(rows)), map[string]int{}, []string{}
		for i, row := range rows {
			list[i] = row
			for column, value := range row {
				key := fmt.Sprint(column, "=", value)
				if seen[key]++; seen[key] > 1 && (identifierName.MatchString("."+column) || tables[column+"s"] != nil) {
					repeated = append(repeated, column)
				}
			}
		}
		slices.Sort(repeated)
		state["table "+name], state["repeated IDs in table "+name] = normalize(list), fmt.Sprint(repeated)
	}
	return state
}

// runChecks returns the first check that returns rows, or nil.
func (r *run) runChecks() error {
	err := outside.NoRows(r.Checks...)(r.sim.World)
	if check, ok := errors.AsType[*outside.CheckError](err); ok && check.Err != nil {
		r.fail(check)
	}
	return err
}

// observe records the final state. It includes the responses to the script's reads, which reveal caches and Redis.
func (r *run) observe(o *outcome, racing []call) {
	o.tables = r.readTables()
	o.state, o.violation = maps.Clone(o.tables), r.runChecks()
	keys, err := outside.PersistentKeys(r.sim.World)
	r.fail(err)
	o.persistentKeys = keys
	sent := map[program.Message]bool{}
	for _, c := range racing {
		for i, read := range r.Script {
			c.request = read
			if m, resolved := r.message(c); read.Reads() && resolved && !sent[m] && r.profiles[i].role == given && r.profiles[i].response.Status != 0 {
				name := read.String()
				for o.state[name] != nil {
					name += "'"
				}
				sent[m], o.state[name] = true, normalizeResponse(r.sendAll([]call{c})[0].response)
			}
		}
	}
	if o.violation != nil {
		r.wait(catchUpTime, nil)
		o.violation = r.runChecks()
	}
	o.violation = cmp.Or(program.NoCrashes(r.sim.World), o.violation)
}
