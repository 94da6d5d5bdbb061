package main

import (
	"context"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/sequitur-kv/sequitur/internal/words"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
	"github.com/sequitur-kv/sequitur/netsim/program"
)

// group is a kind of trouble that people tell apart.
type group struct {
	name    string
	trouble string // in words
	kinds   []netsim.FaultKind
	ends    bool // processes, so that what they kept shows at their next start
}

// groups are tried in this order: what fails early explains what fails later.
var groups = []group{
	{name: "none", trouble: "no faults", kinds: []netsim.FaultKind{}},
	{name: "network", trouble: "a bad network", kinds: []netsim.FaultKind{
		netsim.Partition, netsim.Block, netsim.Isolate, netsim.Loss, netsim.Duplicate, netsim.Reorder, netsim.Delay, netsim.Clog,
	}},
	{name: "time", trouble: "pauses and wrong clocks", kinds: []netsim.FaultKind{netsim.Pause, netsim.Slow, netsim.Skew, netsim.Jump, netsim.Freeze}},
	{name: "restart", trouble: "processes that end", kinds: []netsim.FaultKind{netsim.Stop}, ends: true},
	{name: "power", trouble: "losses of power", kinds: []netsim.FaultKind{netsim.Crash, netsim.Tear}, ends: true},
	{name: "disk", trouble: "slow and full disks", kinds: []netsim.FaultKind{netsim.SlowSync, netsim.FillDisk}},
	{name: "goroutines", trouble: "interrupted goroutines", kinds: []netsim.FaultKind{netsim.Interrupt}},
}

// groupOf is the group of a name that exists.
func groupOf(name string) group { return groups[slices.Index(groupNames(), name)] }

func groupNames() (names []string) {
	for _, g := range groups {
		names = append(names, g.name)
	}
	return names
}

// groups are those that the flags ask for.
func (t *trial) groups() (all []group, err error) {
	for _, name := range t.only {
		if !slices.Contains(groupNames(), name) {
			return nil, fmt.Errorf("--faults %s: there are %s", name, words.List(groupNames()))
		}
	}
	if t.seeds < 1 {
		return nil, fmt.Errorf("--seeds %d tests nothing", t.seeds)
	}
	for _, g := range groups {
		alone := t.count+len(t.others) < 2
		if len(t.only) > 0 && slices.Contains(t.only, g.name) || len(t.only) == 0 && (g.name != "network" || !alone) {
			all = append(all, g)
		}
	}
	return all, nil
}

const clients = 3

// plan is what the clients ask while faults of a kind happen.
func (t *trial) plan(g group) lab.Plan[program.Message] {
	heals := 4*netsim.Second + 2*t.report.StartsWithin
	if t.quiet { // an exit status other than 0 is the failure
		return lab.Plan[program.Message]{Name: g.name, Nodes: t.nodes(), Faults: netsim.Swarm{Kinds: g.kinds}, Heals: heals, Ends: heals + 2*netsim.Second}
	}
	for i := range t.machines {
		t.machines[i].program.Restart = netsim.Second // as a supervisor would
	}
	plan := lab.Plan[program.Message]{
		Name:    g.name,
		Nodes:   t.nodes(),
		Clients: t.asked.Clients(clients),
		History: t.asked.Judge,
		Faults:  netsim.Swarm{Kinds: g.kinds},
		Heals:   heals,
		Ends:    2*heals + 4*t.report.StartsWithin,
	}
	plan.Clients.Ask = t.count
	return plan
}

// disturb looks for a seed that fails with a kind of faults.
func (t *trial) disturb(ctx context.Context, g group) {
	step := t.step("faults: " + g.name)
	defer step.end()
	system, err := lab.New(t.plan(g))
	if err != nil {
		panic(err) // the plan is made here
	}
	limit, cancel := context.WithTimeout(ctx, t.limit)
	defer cancel()
	options := lab.SweepOptions{First: 1, Last: uint64(t.seeds), Workers: runtime.GOMAXPROCS(0), FirstFailure: true}
	if len(g.kinds) == 0 { // these differ by little
		options.Last = min(options.Last, 10)
	}
	if t.seed != 0 {
		options.First, options.Last = t.seed, t.seed
	}
	options.Progress = func(p lab.Progress) { step.next("faults: %s, %s", g.name, words.Counted(p.Seeds, "run")) }
	swept := lab.Sweep(limit, system, options)
	about := tried{Faults: g.name, Runs: swept.Seeds, Verdict: swept.Verdict().String(), Seconds: time.Since(step.begin).Seconds()}
	if about.Verdict == lab.Undecided.String() && swept.Undecided == 0 {
		about.Verdict = lab.Holds.String() // of those that there was time for
	}
	t.report.count(&swept)
	if len(swept.Failures) > 0 {
		about.Failure = t.explain(step, system, &swept.Failures[0])
	}
	if len(g.kinds) == 0 && about.Failure != nil {
		t.warn("it fails without any fault: a bug, or a URL that is not meant to keep what is written. --request names those that are")
	}
	step.end()
	t.report.Tried = append(t.report.Tried, about)
	t.tell(&about)
}

// explain makes a failure small and tells it.
func (t *trial) explain(step *step, system lab.System, r *lab.Result) *failure {
	runs := uint64(120) // what a person waits for
	keepsNothing := groupOf(system.Name()).ends && r.Failure.Kind == lab.KindHistory && !t.writes()
	if keepsNothing || t.isKnown(system.Name(), r.Failure.Rule()) {
		runs = 1
	}
	capsule := lab.Record(system, r)
	told := *r
	options := lab.ShrinkOptions{Workers: runtime.GOMAXPROCS(0), Events: runs * max(1, r.Events), Progress: func(p lab.ShrinkProgress) {
		step.next("seed %d fails; making it small: %s and %s left", r.Seed, words.Counted(p.Faults, "fault"), words.Counted(p.Operations, "request"))
	}}
	if shrunk, err := lab.Shrink(capsule, options); err == nil {
		told = shrunk.Result
	} else {
		told = system.Runner().Replay(&capsule.Case, lab.Options{Tell: true})
	}
	if told.Failure == nil { // it cannot be: the same case is the same run
		told.Failure = r.Failure
	}
	headline, rest, _ := strings.Cut(unadvised(told.Failure.Headline())+"\n"+details(told.Failure), "\n")
	f := &failure{Rule: told.Failure.Rule(), Text: headline, Details: strings.TrimSpace(rest), Seed: r.Seed, Conditions: told.Conditions, KeepsNothing: keepsNothing}
	for _, s := range told.Story {
		f.Story = append(f.Story, sentence{Seconds: s.At.Duration().Seconds(), Text: s.Text, Wrong: s.Mark != ""})
	}
	f.Reproduce = t.again(system.Name(), r.Seed)
	if keepsNothing {
		f.Text = "it keeps nothing on its disk: whenever it starts again, all that it answered is lost"
	}
	return f
}

// keepsNothing tells whether that was found out.
func (t *trial) keepsNothing() bool {
	return slices.ContainsFunc(t.report.Tried, func(before tried) bool { return before.Failure != nil && before.Failure.KeepsNothing })
}

// writes tells whether any of the programs has written a file.
func (t *trial) writes() bool {
	return slices.ContainsFunc(t.machines, func(m machines) bool { return m.program.Writes() })
}

// isKnown tells whether a failure of the rule was explained before, with faults that are alike: those that end processes are.
func (t *trial) isKnown(faults, rule string) bool {
	return slices.ContainsFunc(t.report.Tried, func(before tried) bool {
		return before.Failure != nil && before.Failure.Rule == rule && before.Faults != faults && (before.Faults == "none" || groupOf(before.Faults).ends && groupOf(faults).ends)
	})
}

// unadvised is a text without the advice that is for who writes a test.
func unadvised(text string) string {
	return strings.Replace(text, "; Program.Restart would start it again", "", 1)
}

// details are what a program printed last, or the stack of a panic.
func details(f *lab.Failure) string {
	if f.Kind == lab.KindLinearizability {
		return "" // the story says it
	}
	_, rest, _ := strings.Cut(f.Explanation, "\n")
	return rest
}
