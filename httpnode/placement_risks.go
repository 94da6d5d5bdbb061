package httpnode

import (
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/view"
)

// placementRisks describes each shard and each quorum that would not survive the loss of one zone or, in a cluster with
// several regions, of one region. Members without a zone count as one zone, if any other member has one.
func placementRisks(members []memberStats, shards int) []string {
	members = slices.DeleteFunc(slices.Clone(members), func(m memberStats) bool { return m.state == stateInvited })
	var domains []func(view.Location) string
	if slices.ContainsFunc(members, func(m memberStats) bool { return m.Location.Zone != "" }) {
		domains = append(domains, func(l view.Location) string { return fmt.Sprintf("zone %q", l) })
	}
	if slices.ContainsFunc(members, func(m memberStats) bool { return m.Location.Region != members[0].Location.Region }) {
		domains = append(domains, func(l view.Location) string { return fmt.Sprintf("region %q", l.Region) })
	}
	risks := []string{}
	for _, domainOf := range domains {
		replicas, voters := make([][]string, shards+1), []string(nil)
		for i := range members {
			m := &members[i]
			if m.state == stateServing {
				replicas[m.Shard] = append(replicas[m.Shard], domainOf(m.Location))
			}
			if m.votes {
				voters = append(voters, domainOf(m.Location))
			}
		}
		for id, group := range replicas {
			if name, n := halfOrMore(group); n > 0 {
				loss := "stop conditional writes and transactions"
				if n == len(group) {
					loss = "make the shard unavailable"
				}
				risks = append(risks, fmt.Sprintf("%s has %d of the %d replicas of shard %v; its loss would %s", name, n, len(group), shard.ID(id), loss))
			}
		}
		if name, n := halfOrMore(voters); n > 0 {
			risks = append(risks, fmt.Sprintf("%s has %d of the %d voters; its loss would stop membership changes and reshards", name, n, len(voters)))
		}
	}
	return risks
}

// halfOrMore returns a name that makes up at least half of names, and its count. The count is zero if there is none.
func halfOrMore(names []string) (name string, count int) {
	counts := make(map[string]int)
	for _, name := range names {
		counts[name]++
	}
	for _, name := range names {
		if 2*counts[name] >= len(names) {
			return name, counts[name]
		}
	}
	return "", 0
}
