package kvsim

import (
	"slices"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// breaksWhereJudged adds breaches that are tried at every moment, and count where their rule objects.
func breaksWhereJudged(name string, tries ...breach) bool {
	for _, try := range tries {
		breaks(name, func(r *run, o *observation) func() {
			if undo := try(r, o); undo != nil {
				return ifJudged(name, r, o, undo)
			}
			return nil
		})
	}
	return true
}

// sendsNothing takes the messages of a step away.
func sendsNothing(r *run, _ *observation) func() { return replace(&r.output.Sends, nil) }

// alsoMeets adds a situation to a step.
func alsoMeets(probe core.Probe) breach {
	return func(r *run, _ *observation) func() { return replace(&r.output.Probes, []core.Probe{probe}) }
}

var _ = breaksWhereJudged("holdings.are_sent_while_wanted", func(_ *run, o *observation) func() {
	return replace(&o.server.hot.holdingsOwed.since, 1)
})

var _ = breaksWhereJudged("configuration.is_handed_on", sendsNothing, func(r *run, o *observation) func() {
	if _, handed := receivedBody[*wire.Configuration](r); !handed {
		return nil
	}
	return replace(&o.server.adopted, o.server.former)
})

var _ = breaksWhereJudged("log.keeps_its_times",
	func(_ *run, o *observation) func() { return replace(&o.server.hot.logTimes.heartbeat.since, 1) },
	func(_ *run, o *observation) func() { return replace(&o.server.hot.logTimes.heard, false) },
)

var _ = breaksWhereJudged("forward.is_tried_again", func(_ *run, o *observation) func() {
	return replace(&o.server.settings.RetryInterval, -time.Second)
})

var _ = breaksWhereJudged("gap.starts_a_repair", func(_ *run, o *observation) func() {
	return replace(&o.server.hot.mending.asked, 0)
})

var _ = breaksWhereJudged("write.waits_for_siblings", func(r *run, o *observation) func() {
	s := o.server
	return all(replace(processState[restartNews](s), restartNews{under: s.adopted}), replace(&s.times.started, r.world.Now()))
})

var _ = breaksWhereJudged("ready.is_prompt", func(_ *run, o *observation) func() {
	return replace(&o.server.settings.HeartbeatInterval, -time.Second)
})

var _ = breaksWhereJudged("clock.jump_is_confirmed", func(_ *run, o *observation) func() {
	return replace(&o.server.hot.timeKept.jump, -3*farOff)
})

var _ = breaksWhereJudged("mandate.is_handed_over",
	func(r *run, o *observation) func() { // it has announced nothing
		c := new(candidacy)
		c.note(r, o.server)
		return replace(processState[candidacy](o.server), *c)
	},
	func(_ *run, o *observation) func() {
		_, ballot := o.server.machine.LeaderLease()
		return replace(&processState[abdication](o.server).ended, ballot)
	},
)

var _ = breaksWhereJudged("stop.is_agreed",
	func(r *run, _ *observation) func() {
		for _, n := range sentBodies[*wire.Notice](r) {
			return replace(&n.Asked, false)
		}
		return nil
	},
	func(r *run, o *observation) func() { // it forwards to every member
		if o.server.adopted == nil {
			return nil
		}
		var sends []core.Send
		for _, m := range slices.DeleteFunc(slices.Clone(o.server.adopted.Members), func(m view.Member) bool { return m.Life == o.server.life }) {
			sends = append(sends, core.Send{To: m.Address, Message: &wire.Message{To: m.Life, Body: &wire.Forward{Op: wire.OpPut}}})
		}
		return replace(&r.output.Sends, sends)
	},
)

var _ = breaks("counters.come_in_blocks", func(_ *run, o *observation) func() {
	return replace(&o.server.hot.numbering, numbering{needs: 10, blocks: 10})
})

var _ = breaksWhereJudged("page.is_torn_as_a_last_resort", func(_ *run, o *observation) func() { return replace(&o.response.Reason, tornPage) })

var _ = breaksWhereJudged("situation.is_true", alsoMeets(core.ProbeFormLifeChanged), alsoMeets(core.ProbeForeignMessage))
