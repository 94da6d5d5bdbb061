package interleave

import (
	"regexp"
	"slices"
	"strings"
)

// The contents of Redis are not compared, because a cache may hold other keys after each schedule. But a key that has
// lost its expiry is wrong forever: a rate limit never ends, or a lock is never released.

var expiryCommand = regexp.MustCompile(`^P?EXPIRE(AT)? `)

func isExpiry(s statement) bool { return expiryCommand.MatchString(s.Text) }

// setsExpiry reports whether the racing calls gave a Redis key an expiry with a separate command.
func (o *outcome) setsExpiry(key string) bool {
	return slices.ContainsFunc(statementsIn(o.events), func(s statement) bool {
		_, arguments, _ := strings.Cut(s.Text, " ")
		return isExpiry(s) && strings.HasPrefix(arguments, key+" ")
	})
}

// lostExpiry returns a Redis key that never expires in o, although a serial order sets its expiry and none leaves it
// without one. It returns "" if there is no such key.
func (g *group) lostExpiry(o *outcome) string {
	for _, key := range o.persistentKeys {
		isExplained := func() bool {
			return slices.ContainsFunc(g.serial, func(s *outcome) bool { return o.isCoveredBy(s.order) && slices.Contains(s.persistentKeys, key) })
		}
		if !slices.ContainsFunc(g.serial, func(s *outcome) bool { return s.setsExpiry(key) }) {
			continue
		}
		for !isExplained() {
			if !g.runNextSerial(o) {
				return key
			}
		}
	}
	return ""
}
