package core

import (
	"slices"
	"time"

	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// rollCall finds the members that are running after an administrative request has arrived. The failure detector would
// also count one that failed just before. It requests durability reports, to which members of all releases with shard
// logs respond, whatever their settings.
type rollCall struct {
	began   wire.Serial // only responses to later messages count
	until   time.Duration
	present []view.IncarnationID
}

// callRoll starts or continues the roll call of req. Once that is over, it returns the observations, in which the members
// that have not responded are unavailable.
func (ad *adminHandler) callRoll(req *adminRequest) (seen view.Observations, isOver bool) {
	seen = ad.replacer.observe(ad.replacer.overdue())
	seen.Silent = ad.downIncarnations()
	if ad.readOnly || !ad.configuration.HasShardLogs() { // no response would count
		return seen, true
	}
	if req.roll == nil {
		req.roll = &rollCall{began: ad.nextSerial(), until: ad.mono + ad.config.SuspectAfter}
	}
	absent := ad.absentFrom(req.roll)
	mayHaveExited := func(i int) bool { return ad.detector.Up(i) && ad.peers[i].stopping }
	if ad.mono < req.roll.until && (len(absent) > 0 || slices.ContainsFunc(ad.others, mayHaveExited) || ad.awaitsLocationOfSpare()) {
		for _, member := range absent {
			ad.collector.sendDurabilityReport(member, true)
		}
		return seen, false
	}
	for _, member := range absent {
		seen.Unavailable = append(seen.Unavailable, ad.incarnationOf(member))
	}
	slices.Sort(seen.Unavailable)
	return seen, true
}

// absentFrom returns the members that seem available, but have not responded to a roll call.
func (ad *adminHandler) absentFrom(roll *rollCall) []int {
	return slices.DeleteFunc(slices.Clone(ad.others), func(i int) bool {
		return !ad.canPeerAcceptWrites(i) || slices.Contains(roll.present, ad.incarnationOf(i))
	})
}

// awaitsLocationOfSpare reports whether a spare may have joined too recently to have reported where it runs.
func (ad *adminHandler) awaitsLocationOfSpare() bool {
	c := ad.configuration
	return (c.HasLocations() || c.HasHosts()) && slices.ContainsFunc(c.Members, func(m view.Member) bool {
		return m.Life != 0 && m.Shard == 0 && m.Location == view.Location{} && m.Host == ""
	})
}

// markPresent records that a member has responded to the message with the given serial.
func (ad *adminHandler) markPresent(member int, asked wire.Serial) {
	life := ad.incarnationOf(member)
	for _, req := range ad.requests {
		roll := req.roll
		if roll == nil || slices.Contains(roll.present, life) {
			continue
		}
		if asked.Boot == ad.serial.Boot && asked.Counter > roll.began.Counter {
			roll.present = append(roll.present, life)
			if len(ad.absentFrom(roll)) == 0 {
				req.due = ad.mono
			}
		}
	}
}
