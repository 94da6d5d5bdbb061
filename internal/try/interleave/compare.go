package interleave

import (
	"cmp"
	"fmt"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/program"
	"github.com/sequitur-kv/sequitur/netsim/program/web"
)

// The rules that Search checks in addition to program.CrashRule and outside.CheckRule.
const (
	RaceRule        = "race"
	DeadlockRule    = "deadlock"
	ServerErrorRule = "server error"
)

// ruleOf returns the rule of a crash or a failed check, or "".
func ruleOf(violation error) string {
	if failure, ok := violation.(interface{ Rule() string }); ok {
		return failure.Rule()
	}
	return ""
}

// A group is a set of calls that race, and what is known about their serial outcomes.
type group struct {
	*search
	setup, racing []call
	symmetric     bool       // the calls are of one request, so it does not matter which is paused first
	serial        []*outcome // starts with the orders that explore interleaves
	pending       []schedule // serial schedules that are run only if an outcome needs an explanation
	volatile      volatileFields
	longest       netsim.Time // the duration of the slowest of the initial serial orders
	settle        netsim.Time // the delay before the state is read
	prompt        bool        // the calls follow the setup at once, before a job consumes their data
	delayed       *group      // the same calls with a longer delay; created on demand
	undecided     []string    // the reasons why the group has no verdict
}

func (s *search) newGroup(setup, racing []call, symmetric bool, settle netsim.Time) *group {
	return (&group{search: s, setup: setup, racing: racing, symmetric: symmetric, settle: settle}).runSerial()
}

// runSerial runs the initial serial orders, plans the others, and returns g.
func (g *group) runSerial() *group {
	g.volatile = volatileFields{}
	orders := [][]int{{}} // of every subset of the calls
	for i := 0; i < len(orders); i++ {
		for next := range g.racing {
			if !slices.Contains(orders[i], next) {
				orders = append(orders, append(slices.Clone(orders[i]), next))
			}
		}
	}
	slices.SortStableFunc(orders, func(a, b []int) int { return len(b) - len(a) })
	for i, order := range orders {
		if i == 0 || !g.symmetric && len(order) == len(g.racing) {
			g.serial = append(g.serial, g.run(schedule{order: order}))
			g.longest = max(g.longest, g.serial[i].duration)
		} else {
			g.pending = append(g.pending, schedule{order: order})
		}
		g.pending = append(g.pending, schedule{order: order, noise: 1}, schedule{order: order, spaced: true})
	}
	for noise := 2; noise < 8; noise++ { // a random choice among few values often repeats
		g.pending = append(g.pending, schedule{order: orders[noise%2], noise: noise})
	}
	return g
}

// isViable reports whether the requests succeed in some serial order.
func (g *group) isViable() bool {
	succeeds := func(call int) bool {
		return slices.ContainsFunc(g.serial, func(o *outcome) bool { return o.succeeded(call) })
	}
	return succeeds(0) && (g.symmetric || succeeds(1))
}

// schedules returns the schedules with one or with two pauses.
func (g *group) schedules(pauses int) (all []schedule) {
	firsts := g.serial[:1]
	if !g.symmetric {
		firsts = g.serial[:2]
	}
	for i, first := range firsts {
		var texts []string
		for _, s := range filter(statementsIn(filter(first.events, func(e event) bool { return e.call == first.order[0] })), readsAndWrites) {
			if pauses == 1 && !slices.Contains(texts, s.Text) {
				all, texts = append(all, schedule{order: first.order, pauses: []int{0}, uncommitted: s.Text}), append(texts, s.Text)
			}
		}
		for a := 1; a <= first.points; a++ {
			if pauses == 1 {
				all = append(all, schedule{order: first.order, pauses: []int{a}})
			}
			for b := 1; pauses == 2 && a < first.points && b < firsts[len(firsts)-1-i].points && len(all) < g.Schedules; b++ {
				all = append(all, schedule{order: first.order, pauses: []int{a, b}})
			}
		}
	}
	return all
}

// explore returns the first failure among the schedules with the given number of pauses, or nil. If wantsErrors is
// true, it also returns the first server error, which must not hide wrong data.
func (g *group) explore(pauses int, wantsErrors bool) (failure, serverError *Finding) {
	if f := g.serialFailure(); f != nil || !g.isViable() {
		return f, nil
	}
	for _, plan := range g.schedules(pauses) {
		o := g.run(plan)
		if g.prompt && g.includesJob(o) {
			continue
		}
		rule, _ := g.check(o)
		if rule == "" && wantsErrors && serverError == nil {
			serverError = g.serverError(o)
		}
		if rule == "" || g.fail(nil) {
			continue
		}
		if f := g.confirm(o, g.rerun(o)); f != nil && (f.Rule != RaceRule || !g.catchesUp(o)) {
			return f, serverError
		}
	}
	return g.serialFailure(), serverError // check may have run more serial orders
}

// includesJob reports whether a background job changed data while the calls ran.
func (g *group) includesJob(o *outcome) bool {
	return slices.ContainsFunc(changes(statementsIn(o.events)), func(text string) bool { return g.polls[text] > 0 })
}

// serialFailure returns the first crash or failed check among the serial outcomes, or nil.
func (g *group) serialFailure() *Finding {
	if i := slices.IndexFunc(g.serial, func(o *outcome) bool { return o.violation != nil }); i >= 0 {
		return g.confirm(g.serial[i], g.rerun(g.serial[i]))
	}
	if g.delayed != nil {
		return g.delayed.serialFailure()
	}
	return nil
}

// rerun repeats the schedule of o, and records the stack of each statement.
func (g *group) rerun(o *outcome) *outcome {
	plan := o.schedule
	plan.traced = true
	return g.run(plan)
}

// confirm returns the finding for a failed outcome, given its rerun. A crash or a failed check needs no confirmation.
// If any other failure does not recur, confirm marks the group and returns nil.
func (g *group) confirm(first, rerun *outcome) *Finding {
	o := rerun
	if first.violation != nil && rerun.violation == nil {
		o = first
	}
	if rule, text := g.check(o); rule != "" {
		return g.newFinding(o, rule, text)
	}
	g.undecided = append(g.undecided, g.String()+" failed once, but not when the same schedule was repeated")
	return nil
}

// catchesUp reports whether the tables of o are wrong only until background work, such as an outbox, has finished.
// It does not wait if the tables are correct, because a stale cache is a race even if it expires.
func (g *group) catchesUp(o *outcome) bool {
	if g.hasSerialTables(o, "") {
		return false
	}
	if g.delayed == nil {
		g.delayed = (&group{search: g.search, setup: g.setup, racing: g.racing, symmetric: g.symmetric, settle: settleTime + catchUpTime, prompt: g.prompt}).runSerial()
	}
	if rule, _ := g.delayed.check(g.delayed.run(o.schedule)); rule != "" {
		return false
	}
	g.warn(g.String() + " leave data that matches a serial order only after a delay of up to a minute")
	return true
}

// String names the racing requests.
func (g *group) String() string {
	a, b := &g.racing[0].request, &g.racing[1].request
	if g.symmetric {
		return fmt.Sprintf("concurrent calls of %s %s", a.Method, a.Path)
	}
	return fmt.Sprintf("concurrent calls of %s %s and %s %s", a.Method, a.Path, b.Method, b.Path)
}

// check returns the rule that an outcome violates and a description, or "".
func (g *group) check(o *outcome) (rule, text string) {
	if rule := ruleOf(o.violation); rule != "" {
		return rule, o.violation.Error()
	}
	for _, response := range o.responses {
		isNew := !slices.ContainsFunc(g.serial, func(s *outcome) bool {
			return len(s.order) == len(g.racing) && slices.ContainsFunc(s.responses, func(m program.Message) bool { return m.Status == response.Status })
		})
		switch {
		case isNew && response.Status == 0:
			return DeadlockRule, fmt.Sprintf("deadlock: one of the %s gets no response", g)
		case web.Status(response) >= http.StatusInternalServerError && !asksForRetry(response) && o.hasDeadlock() && g.hasMoreErrors(o):
			return DeadlockRule, fmt.Sprintf("deadlock: the database aborts one of the %s, which fails with status %d", g, response.Status)
		case isNew && response.Status >= http.StatusInternalServerError && !isServerError(response):
			g.warn(fmt.Sprintf("one of the %s can fail with status %d", g, response.Status))
		}
	}
	if key := g.lostExpiry(o); key != "" {
		return RaceRule, fmt.Sprintf("race: %s leave a Redis key without the expiry that it has in every serial order\nkey: %s", g, key)
	}
	defer g.reviewIgnoredAmounts(o)
	explains := func(s *outcome) bool {
		return g.sameState(o, s) && every(o.order, func(call int) bool { return g.sameResponse(o, s, call) })
	}
	for !slices.ContainsFunc(g.serial, explains) {
		if !g.runNextSerial(o) {
			return g.classify(o)
		}
	}
	return "", ""
}

// reviewIgnoredAmounts handles a state that matches a serial order only because amounts or whole lists are volatile.
// If such an amount may hide a lost update, the group is undecided, unless a check covers the amount.
func (g *group) reviewIgnoredAmounts(o *outcome) {
	var ignored [][]string
	for _, s := range g.serial {
		if g.sameState(o, s) {
			ignored = append(ignored, g.volatile.differingAmounts(o.state, s.state))
		}
	}
	if len(ignored) == 0 {
		return
	}
	for _, name := range slices.MinFunc(ignored, func(a, b []string) int { return len(a) - len(b) }) {
		parts := strings.Split(strings.TrimPrefix(name, "table "), ".")
		switch {
		case slices.ContainsFunc(g.Checks, func(query string) bool { return mentions(query, parts...) }):
			g.warn(name + " also varies between serial runs, so only your checks can detect a lost update of it")
		case o.mayLoseUpdate(parts[0], parts[min(1, len(parts)-1)]):
			g.undecided = append(g.undecided, fmt.Sprintf("%s may lose an update of %s, which also varies between serial runs; state its rule with --check", g, name))
		default:
			g.warn(name + " was not checked for races, because it also varies between serial runs; use --check")
		}
	}
}

// mentions reports whether a text contains all the names, ignoring case.
func mentions(text string, names ...string) bool {
	return every(names, func(name string) bool { return strings.Contains(strings.ToLower(text), strings.ToLower(name)) })
}

// mayLoseUpdate reports whether two calls read a column and got the same value, and it was then written twice. For the
// length of a table, column equals table.
func (o *outcome) mayLoseUpdate(table, column string) bool {
	value := regexp.MustCompile(`\b` + regexp.QuoteMeta(column) + `=[^\s,;]*`)
	readers, shared, writes := map[string]int{}, false, 0
	for _, e := range o.events {
		for _, s := range filter(e.statements, func(s program.Statement) bool { return mentions(s.Text, table) }) {
			switch isRead := !s.Changed && !mentions(s.Text, "update", "set "); {
			case isRead && (mentions(s.Text, column) || mentions(s.Text, "* from")):
				result := cmp.Or(value.FindString(s.Result), s.Result)
				reader, seen := readers[result]
				readers[result], shared = e.call, shared || seen && reader != e.call
			case isRead || !mentions(s.Text, column):
			case !s.Changed: // the service has detected the conflict
				return false
			case shared && (column == table || mentions(s.Text, "update")):
				writes++
			}
		}
	}
	return writes > 1
}

func (o *outcome) hasDeadlock() bool {
	return slices.ContainsFunc(o.steps(""), func(s Step) bool { return s.Failed && mentions(s.Result, "deadlock") })
}

// isCoveredBy reports whether order includes all calls that succeeded. A service may reject a call because of a
// conflict, provided that the call has no effect.
func (o *outcome) isCoveredBy(order []int) bool {
	return !slices.ContainsFunc(without(o.order, order...), o.succeeded)
}

// runNextSerial runs a pending schedule that could explain o, and reports whether there was one.
func (g *group) runNextSerial(o *outcome) bool {
	i := slices.IndexFunc(g.pending, func(s schedule) bool { return o.isCoveredBy(s.order) })
	if i < 0 || g.fail(nil) {
		return false
	}
	next := g.run(g.pending[i])
	for _, s := range g.serial {
		if slices.Equal(s.order, next.order) && s.spaced == next.spaced && sameStatuses(s, next) {
			g.volatile.learn("", s.state, next.state)
			for call := range s.responses {
				g.volatile.learn(g.responsePath(call), normalizeResponse(s.responses[call]), normalizeResponse(next.responses[call]))
			}
		}
	}
	g.serial, g.pending = append(g.serial, next), slices.Delete(g.pending, i, i+1)
	return true
}

func (g *group) responsePath(call int) string {
	if g.symmetric {
		call = 0
	}
	return fmt.Sprint("response ", call)
}

func sameStatuses(a, b *outcome) bool {
	return slices.EqualFunc(a.responses, b.responses, func(a, b program.Message) bool { return web.Status(a) == web.Status(b) })
}

func (g *group) sameState(o, serial *outcome) bool {
	return o.isCoveredBy(serial.order) && g.volatile.format("", o.state) == g.volatile.format("", serial.state)
}

func (g *group) sameResponse(a, b *outcome, call int) bool {
	return !a.succeeded(call) && !b.succeeded(call) || g.formatResponse(a, call) == g.formatResponse(b, call)
}

func (g *group) formatResponse(o *outcome, call int) string {
	return g.volatile.format(g.responsePath(call), normalizeResponse(o.responses[call]))
}

// hasSerialTables reports whether a serial order leaves the tables of o, except for additional rows in one of them.
func (g *group) hasSerialTables(o *outcome, extended string) bool {
	return slices.ContainsFunc(g.serial, func(s *outcome) bool {
		return o.isCoveredBy(s.order) && every(slices.Collect(maps.Keys(o.tables)), func(name string) bool {
			got, want := g.volatile.formatItems("."+name, o.tables[name]), g.volatile.formatItems("."+name, s.tables[name])
			isExtended := strings.EqualFold(name[strings.LastIndexAny(name, " .")+1:], extended)
			copies := func(rows []string, row string) int { return len(rows) - len(without(rows, row)) }
			isKept := func(row string) bool { return copies(got, row) >= copies(want, row) }
			return slices.Equal(got, want) || isExtended && (!strings.HasPrefix(name, "table ") || every(want, isKept))
		})
	})
}

// rejectionLog returns the table that a rejected call changed with its last statement, such as an audit log, or "".
func (o *outcome) rejectionLog() (table string) {
	for _, s := range o.steps("") {
		if !o.succeeded(s.Request) && !strings.HasPrefix(s.Text, "responds ") && !strings.EqualFold(s.Text, "commit") {
			table = cmp.Or(tablesIn([]program.Statement{s.Statement}, true)...)
		}
	}
	return table
}

// classify handles an outcome that no serial order explains. If only the responses are unexplained, it is a failure
// only if several calls won something that just one should get. Other causes are common in correct services: a handler
// reads its row again after its commit, a list and its count are two queries, two calls delete the same row, or
// two upserts both report that they created it.
func (g *group) classify(o *outcome) (rule, text string) {
	if !slices.ContainsFunc(g.serial, func(s *outcome) bool { return g.sameState(o, s) }) {
		if table := o.rejectionLog(); table != "" && !g.hasSerialTables(o, "") && g.hasSerialTables(o, table) {
			g.warn(fmt.Sprintf("one of the %s can fail and leave a row in %s, which try takes for a record of the failure", g, table))
			return "", ""
		}
		return RaceRule, fmt.Sprintf("race: %s leave data that no serial order produces", g)
	}
	competes := !slices.ContainsFunc(g.racing, func(c call) bool { return c.request.Reads() || c.request.Method == http.MethodDelete })
	tooManySucceed := !slices.ContainsFunc(g.serial, func(s *outcome) bool {
		return every(filter(o.order, o.succeeded), s.succeeded)
	})
	body := func(s *outcome) string {
		return g.volatile.format(g.responsePath(0)+".body", normalize(s.responses[0].Body))
	}
	isUpsert := g.serial[0].responses[0].Status == http.StatusCreated && g.serial[0].responses[1].Status != http.StatusCreated &&
		(g.racing[0].request.Method == http.MethodPut || slices.ContainsFunc(g.serial, func(s *outcome) bool { return slices.Index(s.order, 0) > 0 && body(s) == body(o) }))
	allWereFirst := g.symmetric && !isUpsert && every(o.order, func(call int) bool {
		return slices.ContainsFunc(g.serial, func(s *outcome) bool { return slices.Index(s.order, call) == 0 && g.sameResponse(o, s, call) })
	})
	text = fmt.Sprintf("%s get responses that no serial order produces", g)
	redeemsByRead := g.symmetric && g.racing[0].request.Reads() // such as a link that confirms an address
	if competes && allWereFirst || (competes || redeemsByRead) && tooManySucceed {
		return RaceRule, "race: " + text
	}
	g.warn(text + ", although the data ends up correct")
	return "", ""
}
