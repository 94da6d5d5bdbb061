package consensus

import "slices"

// With Config.Affinity, the leader spreads the voters over failure domains. It cannot know whether a domain has just
// failed, so each step of a change must tolerate that. Seven or eight voters tolerate the loss of three, but six do
// not. The leader therefore promotes a successor before it removes a voter, and there are briefly MaxVoters+1 voters.

// affinityTo returns the sum of the affinities between id and the other members of group.
func (c *Config) affinityTo(group []ID, id ID) (sum int) {
	for _, other := range group {
		if other != id && c.Affinity != nil {
			sum += c.Affinity(id, other)
		}
	}
	return sum
}

// byAffinityTo returns a function that orders members by their affinity to group.
func (c *Config) byAffinityTo(group []ID) func(a, b ID) int {
	return func(a, b ID) int { return c.affinityTo(group, a) - c.affinityTo(group, b) }
}

func without(ids []ID, unwanted ID) []ID {
	return slices.DeleteFunc(slices.Clone(ids), func(id ID) bool { return id == unwanted })
}

// initialMembers divides the founders into voters and learners.
func (c *Config) initialMembers() members {
	m := members{learners: c.Founders}
	for len(m.voters) < MaxVoters && len(m.learners) > 0 {
		id := slices.MinFunc(m.learners, c.byAffinityTo(m.voters))
		m.voters, m.learners = append(m.voters, id), without(m.learners, id)
	}
	slices.Sort(m.voters)
	return m
}

// liveLearners returns the desired learners that are alive and may be promoted, in order of priority.
func (l *Log) liveLearners(desired []ID) []ID {
	return slices.DeleteFunc(slices.Clone(desired), func(id ID) bool { return !l.isCandidate(id) || !l.isAlive(id) })
}

// successor returns a learner that should become a voter beyond MaxVoters, or zero. It will replace a live voter that
// is not desired or, if all voters are alive, one that has more affinity to the others.
func (l *Log) successor(desired []ID) ID {
	c, voters := &l.config, l.status.Voters
	if len(voters) != MaxVoters || c.Affinity == nil || c.Affinity(c.Self, c.Self) == 0 {
		return 0
	}
	outgoing := slices.DeleteFunc(slices.Clone(voters), func(id ID) bool { return slices.Contains(desired, id) })
	leaving, learners := len(outgoing) > 0, l.liveLearners(desired)
	if !leaving && l.now-l.leaderSince >= c.ElectionTimeout {
		outgoing = without(voters, c.Self)
	}
	if len(learners) == 0 || slices.ContainsFunc(outgoing, func(id ID) bool { return !l.isAlive(id) }) {
		return 0
	}
	for _, old := range outgoing {
		compare := c.byAffinityTo(without(voters, old))
		if id := slices.MinFunc(learners, compare); (leaving || compare(id, old) < 0) && !l.wouldCrowd(id, old) {
			return id
		}
	}
	return 0
}

// wouldCrowd reports whether promoting a learner would give half of the votes to a domain that it shares with the voter
// old. Such a voter is removed first, or not at all.
func (l *Log) wouldCrowd(learner, old ID) bool {
	affinity := func(id ID) int { return l.config.Affinity(learner, id) }
	return slices.ContainsFunc(l.status.Voters, func(farthest ID) bool {
		inDomain := func(id ID) bool { return affinity(id) >= affinity(farthest) }
		return inDomain(old) && l.countVoters(inDomain) == len(l.status.Voters)/2
	})
}

// surplusVoter returns the voter to remove after a successor was promoted, or zero. It returns as a learner.
func (l *Log) surplusVoter() ID {
	voters := l.status.Voters
	if len(voters) <= MaxVoters {
		return 0
	}
	if i := slices.IndexFunc(voters, func(id ID) bool { return !l.isAlive(id) }); i >= 0 {
		return voters[i]
	}
	return slices.MaxFunc(without(voters, l.config.Self), l.config.byAffinityTo(voters))
}
