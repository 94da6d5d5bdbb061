package core

import (
	"time"

	"github.com/sequitur-kv/sequitur/core/internal/coordinator"
)

// taskDriver connects the tasks of package coordinator to this node: it routes their requests, and runs their timers.
type taskDriver struct {
	*replicaState
	tasks    *taskRunner
	settings coordinator.Config
	output   coordinator.Output // reused for each call
}

// drivenTask is a write or a recovery, with the node's state for it.
type drivenTask struct {
	*coordinator.Task
	respond func(callResult)
	after   Position      // position of all state that its results have revealed
	limit   time.Duration // deadline for all its requests; if zero, each has its own
	whole   RequestID     // the request in flight for a write that takes only one, or zero

	timers map[coordinator.ID]*delayedFunc
}

func newTaskDriver(state *replicaState, tasks *taskRunner, e *nodeEnv) taskDriver {
	c := &e.config
	return taskDriver{replicaState: state, tasks: tasks, settings: coordinator.Config{
		Random: e.random, HeartbeatInterval: c.HeartbeatInterval, RetryInterval: c.RetryInterval, ForwardTimeout: c.ForwardTimeout,
		RepeatWindow: c.RepeatWindow, BriefWindow: e.recordWindow(true), MaxSetBytes: c.MaxSetBytes,
	}}
}

// start begins a task. It must be called from a callback that the taskRunner runs.
func (d *taskDriver) start(t *drivenTask) {
	t.Start(d.input(t), &d.output)
	d.execute(t)
}

func (d *taskDriver) resume(t *drivenTask, id coordinator.ID, r coordinator.Result) {
	t.Resume(d.input(t), id, r, &d.output)
	d.execute(t)
}

// input describes this node to a task.
func (d *taskDriver) input(t *drivenTask) coordinator.Input {
	in := coordinator.Input{
		Now: d.mono, Wall: d.wall, Clock: d.clock.Highest(), Life: d.identity.Life, Configuration: d.configuration,
		Stopping: d.stopping, Ended: d.tasks.abandoned,
	}
	if home, ok := t.Home(); ok && d.configuration != nil && !in.Ended {
		s := d.configuration.Shard(d.configuration.Layout.Owner(home))
		in.Arbiter, in.HomeHasSpareVoter = d.arbiterOf(home), 2*(d.availableVoters(s)-1) > len(s.Serving)
	}
	return in
}

// execute acts on the output of a task. Results are delivered later, so it causes no further call of any task.
func (d *taskDriver) execute(t *drivenTask) {
	out := &d.output
	for _, e := range out.Events {
		d.probe([...]Probe{
			coordinator.Repeated: ProbeWriteRepeated, coordinator.Replayed: ProbeWriteReplayed, coordinator.SecondAttempt: ProbeJointAgain,
			coordinator.WithoutQuorum: ProbeJointAlone, coordinator.Fenced: ProbeJointFenced,
		}[e])
	}
	d.tasks.unschedule(t.timers[out.Stopped])
	for _, timer := range out.Timers {
		if t.timers == nil {
			t.timers = make(map[coordinator.ID]*delayedFunc)
		}
		t.timers[timer.ID] = d.tasks.schedule(timer.Delay, func() { d.resume(t, timer.ID, coordinator.Result{}) })
	}
	for i := range out.Requests {
		d.send(t, &out.Requests[i])
	}
	if r := &out.Response; out.HasResponse {
		t.respond(callResult{
			status: r.Status, reason: r.Reason, value: r.Value, context: r.Context, merged: r.Merged,
			dot: r.Dot, clock: r.Clock, expires: r.Expires, after: t.after, unreadable: r.Unreadable,
		})
	}
}

func (d *taskDriver) send(t *drivenTask, q *coordinator.Request) {
	id := q.ID
	isAside := q.IsAside
	request := internalRequest{key: q.Key, step: q.Step, context: q.Context, decided: q.Command, copies: WriteConcern(q.Copies)}
	var sent RequestID
	sent = d.tasks.send(request, t.after, t.limit, func(r callResult) {
		if t.whole == sent {
			t.whole = 0
		}
		if !isAside {
			t.after = max(t.after, r.after)
		}
		d.resume(t, id, coordinator.Result{
			Status: r.status, Reason: r.reason, Value: r.value, Context: r.context, Merged: r.merged,
			Dot: r.dot, Clock: r.clock, Expires: r.expires, Have: r.have,
			Unreadable: r.unreadable, Committed: r.committed,
		})
	})
	if q.IsWhole {
		t.whole = sent
	}
}
