package oracle

import "slices"

// A revision names one write of a key. The checks in this file compare the revisions in different responses, and
// stepRevisions adds them to the sequential model. Zero stands for a revision that no response shows.

// checkRevisions checks the revisions of all writes and observed values. It needs the causal pasts of checkVisibility.
func (a *historyChecker) checkRevisions() *Violation {
	for _, e := range a.events {
		for i := range e.observed {
			if v := a.checkObservedRevision(e, &e.observed[i]); v != nil {
				return v
			}
		}
	}
	for _, e := range a.events {
		for _, w := range e.writes {
			if v := a.checkRevisionRises(w); v != nil {
				return v
			}
		}
	}
	return nil
}

// checkRevisionRises checks that the revision of w exceeds those of the writes that it must follow.
func (a *historyChecker) checkRevisionRises(w *write) *Violation {
	for _, earlier := range a.writes[w.Key] {
		if earlier == w || w.revision == 0 || earlier.revision < w.revision || earlier.lostAt != never || a.mayBeSameWrite(w, earlier) {
			continue
		}
		isRestored := a.AwaitsImports && a.Calls[earlier.result].Imported != 0
		if isRestored || w.mustObserve(earlier.event) {
			return a.violation(ruleRises, w.result, "gave %s the revision %d, although it follows %s with revision %d",
				w.Key, w.revision, earlier, earlier.revision)
		}
	}
	return nil
}

// mayBeSameWrite reports whether one of two writes may be a replay of the other.
func (a *historyChecker) mayBeSameWrite(x, y *write) bool {
	id := a.Calls[x.result].ID
	return id != "" && id == a.Calls[y.result].ID
}

// checkObservedRevision checks that the revision of v belongs to the write that has produced v. If that write got no
// response, it has this revision from now on.
func (a *historyChecker) checkObservedRevision(e *event, v *observedValue) *Violation {
	if v.revision == 0 || !e.status.Definite() {
		return nil
	}
	r := valueCheck{historyChecker: a, reader: e, call: &a.Calls[e.result], key: v.key, past: e.prior}
	isMerged := a.isMerged(v.key)
	var sources []*write
	for _, w := range a.writes[v.key] {
		if w.event == e || w.invoked >= r.call.Returned {
			continue
		}
		if why := r.whyWriteMustBeVisible(w); why != "" && w.revision > v.revision && v.hasValue() && !isMerged {
			return r.violation(ruleRevision, "has the revision %d, although %s with revision %d %s", v.revision, w, w.revision, why)
		}
		mayHaveRevision := w.revision == v.revision || w.revision == 0 || a.mayHaveCopies(w)
		if mayHaveRevision && (isMerged || a.mayBeLastWriteOf(w, v)) {
			sources = append(sources, w)
		}
	}
	if len(sources) == 0 {
		return r.violation(ruleRevision, "has the revision %d, which belongs to no write that can have produced it", v.revision)
	}
	if len(sources) == 1 && !a.mayHaveCopies(sources[0]) {
		sources[0].revision = v.revision
	}
	return nil
}

// isMerged reports whether a key is a counter or set with plain writes. Its revision is then that of one of the writes
// that a replica has merged, which the value need not show.
func (a *historyChecker) isMerged(key string) bool {
	return !a.isExact(key) && slices.ContainsFunc(a.writes[key], func(w *write) bool { return w.isUpdate() && w.Action != Touch })
}

// mayHaveCopies reports whether w may have been executed again, with another revision, after a loss.
func (a *historyChecker) mayHaveCopies(w *write) bool {
	c := &a.Calls[w.result]
	return c.ID != "" && w.lostAt != never
}

// mayBeLastWriteOf reports whether the key can have the value v right after w, or after w has expired.
func (a *historyChecker) mayBeLastWriteOf(w *write, v *observedValue) bool {
	switch {
	case !v.hasValue():
		return w.Action == Delete || a.mayExpire(w)
	case w.Action == Delete:
		return false
	case v.present:
		return true
	case w.replacesWholeValue():
		return w.label == v.base && len(v.updates) == 0
	case w.Action == Touch:
		return true
	default:
		return slices.Contains(v.updates, w.label) == w.isAddOrInsert() &&
			!slices.ContainsFunc(a.writes[w.Key], func(u *write) bool {
				return u.isAddOrInsert() && u.revision > v.revision && slices.Contains(v.updates, u.label)
			})
	}
}

// stepRevisions applies the revisions of o to s, and reports whether o can come next. A command raises the revision of
// its key, and finds that of the command before it, or of a later plain write.
func (m *serialModel) stepRevisions(s *serialState, o *serialOp) bool {
	for _, v := range o.found {
		if v.revision == 0 {
			continue
		}
		k := &s.keys[m.keys[v.key]]
		if v.revision < k.revision || m.exact[v.key] && (v.revision > k.revision) != k.hasLaterRevision {
			return false
		}
		if m.exact[v.key] {
			k.revision = v.revision
			k.hasLaterRevision = false
		}
	}
	for _, w := range o.writes {
		k := &s.keys[m.keys[w.Key]]
		switch {
		case w.lostAt != never:
		case w.revision == 0:
			k.hasLaterRevision = m.exact[w.Key]
		case w.revision <= k.revision:
			return false
		default:
			k.revision = w.revision
			k.hasLaterRevision = false
		}
	}
	return true
}

// checkRevisionsArePresent checks that each call that requests revisions gets them.
func (a *historyChecker) checkRevisionsArePresent() *Violation {
	for i := range a.Calls {
		c := &a.Calls[i]
		for _, r := range c.Results {
			hasVersion := r.Existed
			if c.Changes != nil && c.Status != Failed {
				hasVersion = r.Existed || !slices.Contains([]Action{Verify, Delete, Touch}, c.change(r.Key).Action)
			}
			if c.ExpectsRevisions && hasVersion && r.Revision == 0 {
				return a.violation(ruleRevision, i, "got no revision of %s", r.Key)
			}
		}
	}
	return nil
}

// UsesRevisions reports whether a change has a revision as its condition, or requests the previous value.
func UsesRevisions(changes []Change) bool {
	return slices.ContainsFunc(changes, func(c Change) bool { return c.If == IfRevision || c.Previous })
}

// ConcernsRevisions reports whether revisions may be needed to understand a violation of the named rule.
func ConcernsRevisions(rule string) bool {
	return rule == ruleRises.Name || rule == ruleRevision.Name || rule == ruleSerializable.Name
}
