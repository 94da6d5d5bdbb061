package oracle

import "fmt"

// Rule is a property that every history of requests and responses must have. Its name must never change, because saved
// failing runs (capsules) refer to it.
type Rule struct {
	Name        string
	Description string
}

// The rules.
var (
	ruleWritten      = Rule{"oracle.value_was_written", "every value results from writes that were sent before it was read"}
	ruleRejected     = Rule{"oracle.rejected_has_no_effect", "a rejected request or a failed condition changes no key"}
	ruleResponse     = Rule{"oracle.response_fits_request", "a condition or a bound fails exactly if the value in the response violates it, and a page has only keys of its range, in order"}
	ruleCommitted    = Rule{"oracle.command_is_committed", "the response to a successful command reports that a quorum committed it"}
	ruleGuarded      = Rule{"oracle.guarded_key_takes_commands", "a write is a command if its session has seen a command change the key based on its state, unless the key may since have been deleted, expired or overwritten by a concurrent plain write"}
	ruleOnce         = Rule{"oracle.exactly_once", "a write takes effect once, and every retry with its idempotency key gets the same response"}
	ruleStale        = Rule{"oracle.no_stale_value", "no request sees a value that a write in its causal past, or an earlier command, has replaced"}
	ruleUpdate       = Rule{"oracle.no_lost_update", "an addition or insertion stays until a later write removes it"}
	ruleExpiry       = Rule{"oracle.values_expire", "no value is seen after its time to live, at a node that is connected to a quorum, and an update moves the expiry time only if it requests that"}
	ruleConverged    = Rule{"oracle.replicas_converge", "after the faults, all nodes return the same values"}
	ruleSerializable = Rule{"oracle.strict_serializability", "commands and strong reads take effect in one order that respects real time, and fencing tokens increase in that order"}
	ruleCausal       = Rule{"oracle.causal_convergence", "all sessions see the PUTs and DELETEs of a key in one order"}

	ruleRises    = Rule{"oracle.revisions_rise", "a write gets a higher revision than each write of its key that it must see"}
	ruleRevision = Rule{"oracle.revision_names_write", "a read, a listing, an event and a condition find the revision of the value's write"}
)

// Rules returns all rules.
func Rules() []Rule {
	return []Rule{
		ruleWritten, ruleRejected, ruleResponse, ruleCommitted, ruleGuarded, ruleOnce,
		ruleStale, ruleUpdate, ruleExpiry, ruleConverged, ruleSerializable,
		ruleCausal, ruleRises, ruleRevision,
	}
}

// DestroyedDisks is the exemption that allows a write to be lost when the disks that held it are destroyed. It applies
// to the writes that have Call.LostAt set.
var DestroyedDisks = Rule{"write-on-destroyed-disks", "an acknowledged plain write may be lost once every disk that held it is destroyed, if it was unconfirmed or its write concern " +
	"required no more disks; an unacknowledged one once a disk of its shard is; a command once more than half of its shard's disks are, and its retry then runs again"}

// Exemptions returns the exceptions to the store's guarantees. Each one exempts individual writes or responses from a
// check, never a whole simulated run.
func Exemptions() []Rule {
	return []Rule{
		DestroyedDisks,
		{"unseen-plain-write", "a plain write and a command that did not see it may override each other, and a reset of a counter discards plain additions that did not see it"},
		{"other-smallest-key", "an idempotency key belongs to the smallest key of its write, so it may be used again with another one"},
		{"torn-page", "a page that is marked torn may miss any change of a transaction, and its keys are checked one by one"},
		{"wrong-clock", "while a clock is wrong, the order of concurrent writes and the time of an expiry may be wrong by as much, " +
			"but outvoted clocks shorten a command's time to live by at most a second"},
	}
}

// Violation describes how a history breaks a rule.
type Violation struct {
	Rule        string
	Call        int // index in History.Calls of the response that shows it, or -1
	Explanation string
	// Undecided is true if the checker reached its step limit before it had a verdict. The history may then be correct.
	Undecided bool
}

// historyChecker holds the state of the checks over a history of requests and responses.
type historyChecker struct {
	*History

	events  []*event
	eventOf []*event            // by call
	writes  map[string][]*write // by key
	total   int                 // number of writes
}

// Check returns the first violation in the history, or nil if there is none.
func Check(h *History) *Violation {
	a := &historyChecker{History: h}
	a.groupCallsIntoEvents()
	for _, step := range []func() *Violation{
		a.checkResponses, a.checkIdempotency, a.checkExpiryTimes, a.checkVisibility, a.checkGuards, a.checkConvergence, a.checkChildren,
		a.checkRevisionsArePresent, a.checkRevisions, a.checkSerializability, a.checkCausalOrder,
	} {
		if v := step(); v != nil {
			return v
		}
	}
	return nil
}

// violation returns a Violation of rule by the response to a.Calls[call]. Its explanation starts with the call's name.
func (a *historyChecker) violation(rule Rule, call int, format string, args ...any) *Violation {
	return &Violation{Rule: rule.Name, Call: call, Explanation: a.Calls[call].Name + " " + fmt.Sprintf(format, args...)}
}
