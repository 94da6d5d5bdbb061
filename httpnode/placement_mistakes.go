package httpnode

import (
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/sequitur-kv/sequitur/core/view"
)

// placementSettleTime is how long the members must stay the same before their locations are checked. A member reports
// its location only after it has joined, with its next heartbeat.
const placementSettleTime = 3 * time.Second

// placementMonitor reports the mistakes in zones and regions that show only when all members are compared.
type placementMonitor struct {
	logger       *slog.Logger
	address      string
	location     view.Location
	leaderRegion string

	mu       sync.Mutex
	members  []locatedMember // empty while some location may be unknown
	since    time.Time       // when members last changed
	mistakes []string        // in members
	logged   []string
	timer    *time.Timer // logs the mistakes once the members have settled
}

type locatedMember struct {
	address string
	life    view.IncarnationID
	view.Location
}

// update takes note of a new configuration. It does not block.
func (p *placementMonitor) update(c *view.Configuration) {
	members := p.locatedMembers(c)
	p.mu.Lock()
	defer p.mu.Unlock()
	if slices.Equal(members, p.members) {
		return
	}
	p.members, p.since, p.mistakes = members, time.Now(), placementMistakes(members, p.leaderRegion)
	if p.timer != nil {
		p.timer.Stop()
	}
	if len(members) > 0 && !slices.Equal(p.mistakes, p.logged) {
		p.timer = time.AfterFunc(placementSettleTime, p.logMistakes)
	}
}

// close cancels any pending log message.
func (p *placementMonitor) close() { p.update(nil) }

// locatedMembers returns the members that are not leaving. It returns nil if c may omit a location, because a member is
// still joining, this node has just been moved, or the cluster has yet to finish its upgrade.
func (p *placementMonitor) locatedMembers(c *view.Configuration) (members []locatedMember) {
	if c.AwaitsUpgrade() {
		return nil
	}
	for i := range c.Members {
		m := &c.Members[i]
		state := memberStateOf(c, i)
		isUnreported := state == stateLearning && m.Location == view.Location{}
		isOutdated := m.Address == p.address && m.Location != p.location
		switch {
		case state == stateInvited, isUnreported, isOutdated:
			return nil
		case state != stateLeaving:
			members = append(members, locatedMember{m.Address, m.Life, m.Location})
		}
	}
	return members
}

// current returns the mistakes, or nil if the members have not settled. The caller must not modify the result.
func (p *placementMonitor) current() []string {
	p.mu.Lock()
	defer p.mu.Unlock()
	if time.Since(p.since) < placementSettleTime {
		return nil
	}
	return p.mistakes
}

func (p *placementMonitor) logMistakes() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if time.Since(p.since) < placementSettleTime { // the timer was stopped too late
		return
	}
	for _, mistake := range p.mistakes {
		if !slices.Contains(p.logged, mistake) {
			p.logger.Warn("a zone or region is probably misspelled", "reason", mistake)
		}
	}
	p.logged = p.mistakes
}

// placementMistakes describes a leader region that no member is in, and the names that differ only in case.
func placementMistakes(members []locatedMember, leaderRegion string) (mistakes []string) {
	var regions []string
	for _, m := range members {
		if m.Region != "" && !slices.Contains(regions, m.Region) {
			regions = append(regions, m.Region)
		}
	}
	if len(members) > 0 && leaderRegion != "" && !slices.Contains(regions, leaderRegion) {
		known := "no member has a REGION"
		if slices.Sort(regions); len(regions) > 0 {
			known = fmt.Sprintf("the members' regions are %q", regions)
		}
		mistakes = append(mistakes, fmt.Sprintf("LEADER_REGION is %q, but %s, so it has no effect", leaderRegion, known))
	}
	return slices.Concat(mistakes,
		caseConflicts(members, "regions", func(l view.Location) (string, string) { return "", l.Region }),
		caseConflicts(members, "zones", func(l view.Location) (string, string) { return l.Region, l.Zone }))
}

// caseConflicts describes each name that the members spell in several ways within one scope, with one member for each
// spelling.
func caseConflicts(members []locatedMember, kind string, nameOf func(view.Location) (scope, name string)) (conflicts []string) {
	spellings, seen := map[[2]string][]string{}, map[[2]string]bool{}
	for _, m := range members {
		scope, name := nameOf(m.Location)
		if scope = strings.ToLower(scope); !seen[[2]string{scope, name}] {
			seen[[2]string{scope, name}] = true
			key := [2]string{scope, strings.ToLower(name)}
			spellings[key] = append(spellings[key], fmt.Sprintf("%q (%s)", name, m.address))
		}
	}
	for _, group := range spellings {
		if len(group) > 1 {
			conflicts = append(conflicts, fmt.Sprintf("the %s %s differ only in case, but count as separate %[1]s; use one spelling", kind, strings.Join(group, " and ")))
		}
	}
	slices.Sort(conflicts)
	return conflicts
}
