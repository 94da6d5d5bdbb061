package loader

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/view"
)

const (
	valueBytes = 100
	patience   = time.Second
	timeout    = 4 * time.Second
	retry      = 10 * time.Second
	roomy      = 1 << 20
)

// rig is the host of a Loader, with a store whose budget is one byte. The test delivers each read and each fetch.
type rig struct {
	*Loader
	t        *testing.T
	now      time.Duration
	position uint64
	written  map[string][]byte
	disk     map[string][]byte
	siblings []view.IncarnationID
	readOnly bool

	toDisk     []diskRequest
	toSiblings []siblingRequest
	lastFetch  uint64
	reported   []string
}

type diskRequest struct {
	id   uint64
	keys []string
}

type siblingRequest struct {
	id      uint64
	sibling view.IncarnationID
	key     string
}

var allKeys = []string{"a", "b", "c", "d", "e"}

// newRig returns a rig in which allKeys are cold.
func newRig(t *testing.T, bytes int, siblings ...view.IncarnationID) *rig {
	r := &rig{t: t, written: map[string][]byte{}, disk: map[string][]byte{}, siblings: siblings}
	r.Loader = New(Config{Bytes: bytes, Batch: 2, Patience: patience, Timeout: timeout, Retry: retry}, store.New(), r, nil)
	r.Activate()
	for _, key := range allKeys {
		r.put(key, 0)
	}
	return r
}

func (r *rig) Now() time.Duration                   { return r.now }
func (r *rig) Siblings(string) []view.IncarnationID { return slices.Clone(r.siblings) }
func (r *rig) ReportUnreadable(key string)          { r.reported = append(r.reported, key) }
func (r *rig) ReadValues(id uint64, keys []string) {
	r.toDisk = append(r.toDisk, diskRequest{id, keys})
}
func (r *rig) ReadRecords(id uint64, keys [][]byte) { r.ReadValues(id, []string{string(keys[0])}) }

func (r *rig) Fetch(sibling view.IncarnationID, key string) uint64 {
	r.lastFetch++
	r.toSiblings = append(r.toSiblings, siblingRequest{r.lastFetch, sibling, key})
	return r.lastFetch
}

func (r *rig) Rewrite(key string) bool {
	if !r.readOnly {
		v, _ := r.store.Lookup(key)
		r.persist(v)
	}
	return !r.readOnly
}

func (r *rig) persist(v *store.Version) {
	r.position++
	r.disk[v.Key] = slices.Clone(v.Value)
	r.store.Overwrite(v, r.position)
}

func valueOf(key string, variant int) []byte { return fmt.Appendf(nil, `"%s%097d"`, key, variant) }

func (r *rig) put(key string, variant int) {
	dot := causal.Dot{Replica: 1, Seq: r.position + 1}
	r.written[key] = valueOf(key, variant)
	r.persist(&store.Version{Key: key, Value: r.written[key], Dot: dot, Context: causal.Pack(causal.Context{Clock: hlc.Time(dot.Seq)})})
	r.endStep()
}

func (r *rig) endStep() {
	for more := true; more; {
		more = r.Advance()
	}
	r.store.Eject(1, r.position, r.IsPinned)
}

// sleep lets time pass, with a step only when the loader requests one.
func (r *rig) sleep(d time.Duration) {
	end := r.now + d
	for steps := 0; r.NextWakeTime() <= end; steps++ {
		if steps > 1000 {
			r.t.Fatal("the loader keeps requesting steps")
		}
		r.now = max(r.now, r.NextWakeTime())
		r.endStep()
	}
	r.now = end
}

// takeRead executes a read, and returns a function that delivers its result.
func (r *rig) takeRead(i int) (deliver func()) {
	request := r.toDisk[i]
	r.toDisk = slices.Delete(r.toDisk, i, i+1)
	var values [][]byte
	for _, key := range request.keys {
		values = append(values, r.disk[key])
	}
	return func() {
		r.ReceiveRead(request.id, values)
		r.endStep()
	}
}

func (r *rig) serveDisk() {
	for reads := 0; len(r.toDisk) > 0; reads++ {
		if reads > 1000 {
			r.t.Fatal("the loader keeps reading")
		}
		r.takeRead(0)()
	}
}

// reply responds to the oldest fetch, which must have gone to sibling. A nil value is a refusal.
func (r *rig) reply(sibling view.IncarnationID, value []byte) {
	r.t.Helper()
	if len(r.toSiblings) == 0 || r.toSiblings[0].sibling != sibling {
		r.t.Fatalf("fetches = %v, want one to sibling %d first", r.toSiblings, sibling)
	}
	id := r.toSiblings[0].id
	r.toSiblings = r.toSiblings[1:]
	r.ReceiveFetch(id, value, value == nil)
	r.endStep()
}

// work reads some keys, and checks their values.
type work struct {
	class   Class
	keys    []string
	wait    *Wait
	outcome string // "", "done" or "unreadable KEY"
}

func (r *rig) start(class Class, keys ...string) *work {
	w := &work{class: class, keys: keys}
	r.run(w)
	r.endStep()
	return w
}

func (r *rig) run(w *work) {
	defer r.Release(w.wait)
	key, failed := w.wait.Unreadable()
	if failed {
		w.outcome = "unreadable " + key
		return
	}
	for _, key := range w.keys {
		v, _ := r.store.Lookup(key)
		r.Need(v)
		if !v.IsCold() && !slices.Equal(v.Value, r.written[key]) {
			r.t.Fatalf("%s = %s, want %s", key, v.Value, r.written[key])
		}
	}
	if r.Lacks() {
		w.wait = r.Await(w.wait, w.class, func() { r.run(w) })
		return
	}
	w.outcome = "done"
}

func (r *rig) want(w *work, outcome string) {
	r.t.Helper()
	if w.outcome != outcome {
		r.t.Fatalf("the work on %v has the outcome %q, want %q", w.keys, w.outcome, outcome)
	}
}

func (r *rig) wantInFlight(reads, fetches int) {
	r.t.Helper()
	if len(r.toDisk) != reads || len(r.toSiblings) != fetches {
		r.t.Fatalf("reads = %v, fetches = %v; want %d and %d", r.toDisk, r.toSiblings, reads, fetches)
	}
}

// wantIdle checks that the loader has kept nothing, and that the disk has all values.
func (r *rig) wantIdle() {
	r.t.Helper()
	r.sleep(retry)
	if r.Stats() != (Stats{}) || len(r.jobs)+len(r.running)+len(r.fetches)+len(r.damage.byKey) > 0 || r.NextWakeTime() != never {
		r.t.Fatalf("the loader is not idle: %+v", r.Loader)
	}
	for _, n := range r.lanes {
		if len(n.queue) > 0 || len(n.unread) > 0 || n.reading != 0 || n.pinned != 0 {
			r.t.Fatalf("a lane is not idle: %+v", n)
		}
	}
	for key, value := range r.written {
		if !slices.Equal(r.disk[key], value) {
			r.t.Fatalf("the disk has %s = %s, want %s", key, r.disk[key], value)
		}
	}
}
