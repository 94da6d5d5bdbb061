package httpnode

import (
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/internal/base/words"
)

// failureDomain is a kind of thing that fails as a whole.
type failureDomain string

const (
	domainRegion failureDomain = "region"
	domainZone   failureDomain = "zone"
	domainHost   failureDomain = "host"
	domainDisk   failureDomain = "disk"
)

// placementRisk is a shard or a quorum that would not survive the loss of one failure domain.
type placementRisk struct {
	domain  failureDomain
	shard   shard.ID // zero for the voters, or the whole cluster
	isTotal bool     // the domain has all replicas of the shard
	text    string
}

// placement is where a cluster keeps its replicas and its votes.
type placement struct {
	members      []memberStats // those that have joined
	shards       int
	replicaCount int // zero if none is declared
}

func (s *statsSnapshot) placement() placement {
	if s.configuration == nil {
		return placement{}
	}
	joined := slices.DeleteFunc(slices.Clone(s.members), func(m memberStats) bool { return m.state == stateInvited })
	return placement{members: joined, shards: len(s.configuration.Shards), replicaCount: s.configuration.ReplicaCount}
}

func (p placement) hasMember(matches func(memberStats) bool) bool {
	return slices.ContainsFunc(p.members, matches)
}

func (p placement) membersWhere(matches func(memberStats) bool) []memberStats {
	return slices.DeleteFunc(slices.Clone(p.members), func(m memberStats) bool { return !matches(m) })
}

func (p placement) membersOf(id shard.ID) []memberStats {
	return p.membersWhere(func(m memberStats) bool { return m.Shard == id && m.state != stateLeaving })
}

func (p placement) idleMembers() []memberStats {
	return p.membersWhere(func(m memberStats) bool { return m.state == stateUnassigned && m.up })
}

// warnings describes the risks. The result is never nil.
func (p placement) warnings() []string {
	texts := []string{}
	for _, risk := range p.risks() {
		texts = append(texts, risk.text)
	}
	return texts
}

// risks returns all risks. Regions count only if there are several. Members without a zone count as one zone, if any
// other member has one.
func (p placement) risks() []placementRisk {
	risks := p.singleCopies()
	if p.hasMember(func(m memberStats) bool { return m.Location.Zone != "" }) {
		risks = append(risks, p.risksOf(domainZone, func(m memberStats) string { return fmt.Sprintf("zone %q", m.Location) })...)
	}
	if p.hasMember(func(m memberStats) bool { return m.Location.Region != p.members[0].Location.Region }) {
		risks = append(risks, p.risksOf(domainRegion, func(m memberStats) string { return fmt.Sprintf("region %q", m.Location.Region) })...)
	}
	if host := p.onlyHost(); host != "" {
		text := fmt.Sprintf("all nodes run on host %q, which is fine for development; its loss would make all keys unavailable", host)
		return append(risks, placementRisk{domain: domainHost, text: text})
	}
	return append(risks, p.risksOf(domainHost, describeHost)...)
}

// onlyHost returns the host of all members, or "" if they do not share one.
func (p placement) onlyHost() string {
	if len(p.members) == 0 || p.hasMember(func(m memberStats) bool { return describeHost(m) != describeHost(p.members[0]) }) {
		return ""
	}
	return p.members[0].Host
}

// describeHost names the host of a member, or returns "" if it is unknown.
func describeHost(m memberStats) string {
	switch {
	case m.Host == "":
		return ""
	case m.Location.String() == "":
		return fmt.Sprintf("host %q", m.Host)
	}
	return fmt.Sprintf("host %q in %q", m.Host, m.Location)
}

// singleCopies returns the shards that have one member while others are idle. With a replica count, that is either
// intended or a problem that the machine reports.
func (p placement) singleCopies() (risks []placementRisk) {
	idle := len(p.idleMembers())
	if idle == 0 || p.replicaCount != 0 {
		return nil
	}
	for i := range p.shards {
		id := shard.ID(i + 1)
		if members := p.membersOf(id); len(members) == 1 {
			text := fmt.Sprintf("shard %v has only one copy, at %s, although the cluster has %s; its keys would be lost with that copy",
				id, members[0].Address, words.Counted(idle, "idle node"))
			risks = append(risks, placementRisk{domain: domainDisk, shard: id, isTotal: true, text: text})
		}
	}
	return risks
}

// risksOf returns the risks of one kind of domain. nameOf names the domain of a member, or returns "" if it is unknown.
func (p placement) risksOf(domain failureDomain, nameOf func(memberStats) string) (risks []placementRisk) {
	replicas := make([][]string, p.shards+1)
	var voters []string
	for _, m := range p.members {
		if m.state == stateServing {
			replicas[m.Shard] = append(replicas[m.Shard], nameOf(m))
		}
		if m.votes {
			voters = append(voters, nameOf(m))
		}
	}
	for id, group := range replicas {
		if name, n := halfOrMore(group); n > 0 {
			risk := placementRisk{domain: domain, shard: shard.ID(id), isTotal: n == len(group)}
			loss := "stop conditional writes and transactions"
			if risk.isTotal {
				loss = "make the shard unavailable"
			}
			risk.text = fmt.Sprintf("%s has %d of the %d replicas of shard %v; its loss would %s", name, n, len(group), risk.shard, loss)
			risks = append(risks, risk)
		}
	}
	if name, n := halfOrMore(voters); n > 0 {
		text := fmt.Sprintf("%s has %d of the %d voters; its loss would stop membership changes and reshards", name, n, len(voters))
		risks = append(risks, placementRisk{domain: domain, text: text})
	}
	return risks
}

// halfOrMore returns a nonempty name that makes up at least half of names, and its count, which is zero if there is none.
func halfOrMore(names []string) (name string, count int) {
	counts := make(map[string]int)
	for _, name := range names {
		counts[name]++
	}
	for _, name := range names {
		if name != "" && 2*counts[name] >= len(names) {
			return name, counts[name]
		}
	}
	return "", 0
}
