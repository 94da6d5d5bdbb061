package core

import (
	"slices"
	"time"

	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// livenessCheck finds the members that are running after an administrative request has arrived. The failure detector
// would also count one that failed just before. It requests durability reports, to which members of all releases with
// shard logs respond, regardless of their settings.
type livenessCheck struct {
	began   wire.Serial // only responses to later messages count
	until   time.Duration
	present []view.IncarnationID
}

// checkLiveness starts or continues the liveness check of req. Once that is over, it returns the observations, in which
// the members that have not responded are unavailable.
func (ad *adminHandler) checkLiveness(req *adminRequest) (seen view.Observations, isOver bool) {
	seen = ad.replacer.observe(ad.replacer.overdue())
	seen.Silent = ad.downIncarnations()
	if ad.readOnly { // no response would count
		return seen, true
	}
	ad.beginLivenessCheck(req)
	absent := ad.absentFrom(req.check)
	mayHaveExited := func(i int) bool { return ad.detector.Up(i) && ad.peers[i].stopping }
	if ad.mono < req.check.until && (len(absent) > 0 || slices.ContainsFunc(ad.others, mayHaveExited) || ad.awaitsLocationOfSpare()) {
		ad.requestResponses(req.check)
		return seen, false
	}
	for _, member := range absent {
		seen.Unavailable = append(seen.Unavailable, ad.incarnationOf(member))
	}
	slices.Sort(seen.Unavailable)
	return seen, true
}

// beginLivenessCheck gives req a liveness check, unless it has one.
func (ad *adminHandler) beginLivenessCheck(req *adminRequest) {
	if req.check == nil {
		req.check = &livenessCheck{began: ad.nextSerial(), until: ad.mono + ad.config.SuspectAfter}
	}
}

func (ad *adminHandler) requestResponses(check *livenessCheck) {
	for _, member := range ad.absentFrom(check) {
		ad.collector.sendDurabilityReport(member, true)
	}
}

// absentFrom returns the members that seem available, but have not responded to a liveness check.
func (ad *adminHandler) absentFrom(check *livenessCheck) []int {
	return slices.DeleteFunc(slices.Clone(ad.others), func(i int) bool {
		return !ad.canPeerAcceptWrites(i) || slices.Contains(check.present, ad.incarnationOf(i))
	})
}

// awaitsLocationOfSpare reports whether a spare may have joined too recently to have reported where it runs.
func (ad *adminHandler) awaitsLocationOfSpare() bool {
	c := ad.configuration
	return (c.HasLocations() || c.HasHosts()) && slices.ContainsFunc(c.Members, func(m view.Member) bool {
		return m.Shard == 0 && !m.Draining && m.Location == view.Location{} && m.Host == "" && ad.isMemberUpAt(m.Address)
	})
}

// markPresent records that a member has responded to the message with the given serial.
func (ad *adminHandler) markPresent(member int, asked wire.Serial) {
	life := ad.incarnationOf(member)
	continues := false
	for _, req := range ad.requests {
		check := req.check
		if check == nil || req.number != 0 || slices.Contains(check.present, life) {
			continue
		}
		if asked.Boot == ad.serial.Boot && asked.Counter > check.began.Counter {
			check.present = append(check.present, life)
			isRemoval := req.op == wire.OpRemove && ad.configuration.ReplicaCount == 0
			if len(ad.absentFrom(check)) == 0 || isRemoval && ad.refusalOfRemoval(req) == "" {
				req.due = ad.mono
				continues = continues || isRemoval
			}
		}
	}
	if continues {
		ad.advanceRequests()
	}
}
