package loader

import "time"

// damagedRecord is a version that the disk has failed to deliver.
type damagedRecord struct {
	version
	resolved bool // it has been read or rewritten since
	// abandoned means that the siblings have failed too. Later jobs fail as soon as all of them have replied, so that
	// the requests for this key do not occupy their lane until the timeout.
	abandoned bool
}

// damage tracks the damaged records. They are repaired in rounds, each of which takes a batch from the front of the
// queue and moves it to the back.
type damage struct {
	byKey   map[string]*damagedRecord
	queue   []*damagedRecord // the same records
	running int              // jobs of the current round
	pauseTo time.Duration    // the earliest time of the next round
	untried int              // records to take before the next pause
}

// find returns the unresolved record of v, or nil.
func (d *damage) find(v version) *damagedRecord {
	r := d.byKey[v.key]
	if r == nil || r.resolved || r.version != v {
		return nil
	}
	return r
}

func (d *damage) add(v version) {
	if d.find(v) != nil {
		return
	}
	r := d.byKey[v.key]
	if r == nil {
		r = new(damagedRecord)
		d.byKey[v.key] = r
		d.queue = append(d.queue, r)
	}
	*r = damagedRecord{version: v}
	d.untried = len(d.queue)
}

// resolve notes that the record of v is readable. If it was damaged, the others get another try without a pause.
func (d *damage) resolve(v version) {
	r := d.find(v)
	if r != nil {
		r.resolved = true
		d.untried = len(d.queue)
	}
}

func (l *Loader) markAbandoned(v version) {
	r := l.damage.find(v)
	if r != nil && !r.abandoned {
		r.abandoned = true
		l.host.ReportUnreadable(v.key)
	}
}

func (d *damage) isAbandoned(v version) bool {
	r := d.find(v)
	return r != nil && r.abandoned
}

func (d *damage) nextRoundTime() time.Duration {
	switch {
	case len(d.queue) == 0 || d.running > 0:
		return never
	case d.untried > 0:
		return 0
	default:
		return d.pauseTo
	}
}

// MarkLost reports that the disk has lost the value of key. A report that is outdated does no harm.
func (l *Loader) MarkLost(key string) {
	v, position := l.store.Lookup(key)
	if v != nil && !v.Deleted {
		l.Activate()
		l.damage.add(versionOf(v, position))
	}
}

// HastenRepairs gives all damaged records another try without a pause.
func (l *Loader) HastenRepairs() { l.damage.untried = len(l.damage.queue) }

// UnreadableCount returns the number of values that neither the disk nor a sibling has delivered.
func (l *Loader) UnreadableCount() (count int) {
	for _, r := range l.damage.queue {
		if r.abandoned && !r.resolved && l.isCold(r.version) {
			count++
		}
	}
	return count
}

// startRepairs starts a round of repairs, if one is due.
func (l *Loader) startRepairs() {
	d := &l.damage
	if len(d.queue) == 0 || l.host.Now() < d.nextRoundTime() {
		return
	}
	d.pauseTo = l.host.Now() + l.config.Retry
	size := 0
	for range min(len(d.queue), l.config.Batch) {
		r := d.queue[0]
		if !l.fits(size, r.size) {
			return
		}
		d.queue[0] = nil
		d.queue = d.queue[1:]
		d.untried = max(d.untried-1, 0)
		if r.resolved || l.lookup(r.version) == nil {
			delete(d.byKey, r.key)
			l.HastenRepairs() // others may have been overwritten too
			continue
		}
		d.queue = append(d.queue, r)
		size += r.size
		if l.isCold(r.version) {
			l.startJob(r.version, Scan).repairs = true
			d.running++
		} else {
			l.rewriteIfDamaged(r.version)
		}
	}
}

// rewriteIfDamaged replaces the record of a resident version, if that record is damaged.
func (l *Loader) rewriteIfDamaged(v version) {
	r := l.damage.find(v)
	if r == nil {
		return
	}
	r.abandoned = false
	if l.host.Rewrite(v.key) {
		l.damage.resolve(v)
	}
}
