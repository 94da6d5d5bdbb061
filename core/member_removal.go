package core

import (
	"fmt"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/core/view"
)

// A member that is to leave goes when all owners of its slots hold what it held. One of them that is down does not keep
// it, if the others do: it gets the rest from them when it is back.

// reasonLeaving refuses a write: the answer of its owner might come when this node is no member any more.
const reasonLeaving = "This node is being deleted from the view; ask another one. Nothing was done"

// finishesWrites tells whether writes would end in doubt if the closed replica ids of this life retired now: conditional ones that wait
// for the votes of former owners, and all that a leaving member has handed on.
func (m *Machine) finishesWrites() bool {
	return m.lease.holder.superseded || m.configuration.Members[m.self].Leaving &&
		slices.ContainsFunc(m.waiting.timers.Items(), func(c *call) bool { return c.op.Writes() && !c.isImport() })
}

// downBlockers lists those whom a leaving member waits for, if all of them are down and have been for a while. Otherwise
// there is nobody, or one who will report soon.
func (ad *administration) downBlockers(leaver view.LifeID) (lives []view.LifeID, addresses []string) {
	lives = ad.configuration.WaitsFor(leaver)
	for _, life := range lives {
		i := ad.configuration.MemberOf(life)
		if ad.detector.Up(i) || ad.silence(i) < ad.config.ForwardTimeout {
			return nil, nil
		}
		addresses = append(addresses, ad.addressOf(i))
	}
	return lives, addresses
}

// expelRedundantLeavers has members go that are to leave and wait for nobody but the absent, if this node leads the log.
func (ad *administration) expelRedundantLeavers() {
	if !ad.raft.Leading() {
		return
	}
	for i := range ad.configuration.Members {
		leaver := &ad.configuration.Members[i]
		if !leaver.Leaving || !leaver.Unseated {
			continue
		}
		lives, addresses := ad.downBlockers(leaver.Life)
		if len(lives) == 0 || !ad.configuration.Redundant(leaver.Life, lives) || !ad.raft.propose(view.Expel{Life: leaver.Life}) {
			continue
		}
		ad.probe(ProbeLeaverRedundant)
		if ad.lastExpelled == leaver.Life {
			continue // that was said, and is not decided yet
		}
		ad.lastExpelled = leaver.Life
		ad.log("%s is deleted: others hold all that it held, and %s, which is down, gets it from them", leaver.Address, strings.Join(addresses, ", "))
	}
}

// delayReason says what a change waits for that is decided, "" if that is not known.
func (ad *administration) delayReason(p *adminRequest) string {
	removal, _ := p.operation.(view.Remove)
	at := ad.configuration.MemberAt(removal.Address)
	if at < 0 {
		return ""
	}
	leaver := ad.incarnationOf(at)
	lives, addresses := ad.downBlockers(leaver)
	if len(addresses) == 0 {
		return ""
	}
	verb, them := "is", "it"
	if len(addresses) > 1 {
		verb, them = "are", "them"
	}
	text := fmt.Sprintf("%s %s down: bring %s back", strings.Join(addresses, ", "), verb, them)
	if ad.configuration.ServedWithout(leaver, lives) {
		text += fmt.Sprintf(", or delete %s first", them)
	}
	return text
}

// expelSilentLeavers has leavers that fell silent deleted, if that was asked for here: the request may have come
// just after they went, and they will hand over nothing. A short silence is waited out, for the sake of what only
// they hold.
func (ad *administration) expelSilentLeavers() {
	for _, p := range ad.requests {
		removal, ok := p.operation.(view.Remove)
		if !ok || !p.decided || ad.mono < p.due {
			continue
		}
		at := ad.configuration.MemberAt(removal.Address)
		if at < 0 || ad.detector.Up(at) || ad.silence(at) < ad.config.ForwardTimeout {
			continue
		}
		if !ad.raft.propose(view.Expel{Life: ad.incarnationOf(at)}) {
			continue
		}
		p.due = ad.mono + ad.config.RetryInterval
		ad.probe(ProbeLeaverSilent)
		if !p.expels {
			ad.log("%s was to leave and is down: it is deleted without what only it held", removal.Address)
		}
		p.expels = true
	}
}
