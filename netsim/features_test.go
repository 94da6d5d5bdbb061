package netsim

import "testing"

// actor is a node made of functions; those that are nil do nothing.
type actor struct {
	start, wake func(now Clock, out *Outbox[string])
	receive     func(now Clock, from NodeID, m string, out *Outbox[string])
	synced      func(now Clock, upTo Position, out *Outbox[string])
}

func (s *actor) Start(now Clock, out *Outbox[string]) {
	if s.start != nil {
		s.start(now, out)
	}
}

func (s *actor) Wake(now Clock, out *Outbox[string]) {
	if s.wake != nil {
		s.wake(now, out)
	}
}

func (s *actor) Receive(now Clock, from NodeID, m string, out *Outbox[string]) {
	if s.receive != nil {
		s.receive(now, from, m, out)
	}
}

func (s *actor) Synced(now Clock, upTo Position, out *Outbox[string]) {
	if s.synced != nil {
		s.synced(now, upTo, out)
	}
}

// act runs a world of actors for ten seconds.
func act(t *testing.T, change func(c *Config[string]), boot func(b Boot[string]) *actor) *World[string] {
	t.Helper()
	c := Config[string]{
		Seed: 1, Names: names(3), End: 10 * Second,
		Boot:    func(b Boot[string]) Node[string] { return boot(b) },
		Network: Network{Latency: Range{Millisecond, Millisecond}},
		Encode:  func(buf []byte, m string) []byte { return append(buf, m...) },
	}
	change(&c)
	w, err := New(c)
	if err != nil {
		t.Fatal(err)
	}
	if err := w.Run(); err != nil {
		t.Fatal(err)
	}
	return w
}

func defaultConfig(*Config[string]) {}

// TestLinks checks per-link latency and bandwidth.
func TestLinks(t *testing.T) {
	arrived := map[NodeID][]Time{}
	act(t, func(c *Config[string]) {
		c.Links = []Link{
			{From: Nodes(0), To: Nodes(1), Latency: Range{20 * Millisecond, 20 * Millisecond}, Bandwidth: 1000},
		}
	}, func(b Boot[string]) *actor {
		return &actor{
			start: func(_ Clock, out *Outbox[string]) {
				for to := NodeID(1); b.ID == 0 && to < 3; to++ {
					out.Send(to, "ten bytes.", 0)
					out.Send(to, "ten bytes.", 0)
				}
			},
			receive: func(now Clock, _ NodeID, _ string, _ *Outbox[string]) {
				arrived[b.ID] = append(arrived[b.ID], now.Mono)
			},
		}
	})
	for id, want := range map[NodeID][2]Time{1: {30 * Millisecond, 40 * Millisecond}, 2: {Millisecond, Millisecond}} {
		if got := arrived[id]; len(got) != 2 || got[0] != want[0] || got[1] != want[1] {
			t.Errorf("at node %d: %v, want %v", id, got, want)
		}
	}
	for what, change := range map[string]func(c *Config[string]){
		"no nodes":     func(c *Config[string]) { c.Links = []Link{{To: Nodes(1)}} },
		"a stranger":   func(c *Config[string]) { c.Links = []Link{{From: Nodes(0), To: Nodes(3)}} },
		"backwards":    func(c *Config[string]) { c.Links = []Link{{From: 1, To: 1, Latency: Range{2, 1}}} },
		"of no length": func(c *Config[string]) { c.Links, c.Encode = []Link{{From: 1, To: 1, Bandwidth: 1}}, nil },
	} {
		c := Config[string]{Names: names(3), End: 1, Boot: func(Boot[string]) Node[string] { return &actor{} }, Encode: func(b []byte, _ string) []byte { return b }}
		change(&c)
		if _, err := New(c); err == nil {
			t.Errorf("a link with %s is accepted", what)
		}
	}
}

// TestTimers checks that each named timer fires once, on time and in order.
func TestTimers(t *testing.T) {
	var got []string
	act(t, defaultConfig, func(b Boot[string]) *actor {
		timers := Timers[string]{}
		return &actor{
			start: func(now Clock, out *Outbox[string]) {
				if b.ID > 0 {
					return
				}
				for name, at := range map[string]Time{"late": 3 * Second, "soon": Millisecond, "never": 4 * Second, "moved": 2 * Second} {
					timers.Set(name, now.Mono+at)
				}
				timers.Set("moved", now.Mono+5*Second)
				timers.Stop("never")
				out.WakeAt(timers.Next())
			},
			wake: func(now Clock, out *Outbox[string]) {
				for name, ok := timers.Due(now); ok; name, ok = timers.Due(now) {
					got = append(got, name+" "+now.Mono.String())
				}
				out.WakeAt(timers.Next())
			},
		}
	})
	if len(got) != 3 || got[0] != "soon 1ms" || got[1] != "late 3s" || got[2] != "moved 5s" {
		t.Errorf("%q", got)
	}
}

// TestBuggify checks that a name is active in some runs, fires occasionally, and never fires after the chaos phase.
func TestBuggify(t *testing.T) {
	active, taken, late := 0, 0, 0
	for seed := range Seed(200) {
		before := taken
		w := act(t, func(c *Config[string]) { c.Seed, c.ChaosEnd = seed, 5*Second }, func(b Boot[string]) *actor {
			tick := func(now Clock, out *Outbox[string]) {
				if out.Buggify("short buffer") {
					if taken++; now.Mono >= 5*Second {
						late++
					}
				}
				out.WakeAt(now.Mono + 100*Millisecond)
			}
			return &actor{start: tick, wake: tick}
		})
		if taken > before {
			active++
		}
		if uint64(taken-before) != w.ProbeHits("buggify.short buffer") {
			t.Errorf("%d times, but counted %d", taken-before, w.ProbeHits("buggify.short buffer"))
		}
	}
	if active < 30 || active > 70 || late > 0 || taken < 30*active || taken > 45*active {
		t.Errorf("active in %d of 200 runs, %d times in all, %d after the chaos", active, taken, late)
	}
}

// TestForget checks that forgotten records are gone after a crash and that the others keep their positions.
func TestForget(t *testing.T) {
	var after Boot[string]
	act(t, func(c *Config[string]) {
		c.Schedule = Schedule{{Kind: Crash, At: Second, For: Second, Nodes: Nodes(0)}}
		c.Disk.Sync = Range{Millisecond, Millisecond}
	}, func(b Boot[string]) *actor {
		if b.ID == 0 && b.Count == 1 {
			after = b
		}
		return &actor{
			start: func(_ Clock, out *Outbox[string]) {
				if b.ID == 0 && b.Count == 0 {
					for _, record := range []string{"a", "bb", "snapshot", "d"} {
						out.Append([]byte(record))
					}
				}
			},
			synced: func(_ Clock, upTo Position, out *Outbox[string]) {
				if b.Count > 0 {
					return
				}
				if upTo == 4 {
					out.ForgetRecords(2)
					out.ForgetRecords(1) // already forgotten
					if last := out.Append([]byte("e")); last != 5 {
						t.Errorf("the fifth record is at %d", last)
					}
				}
			},
		}
	})
	if len(after.Records) != 3 || string(after.Records[0]) != "snapshot" || string(after.Records[2]) != "e" || after.Position != 5 {
		t.Errorf("%q, position %d", after.Records, after.Position)
	}
	w, err := New(Config[string]{Names: names(1), End: Second, Boot: func(Boot[string]) Node[string] {
		return &actor{start: func(_ Clock, out *Outbox[string]) { out.ForgetRecords(out.Append([]byte("a"))) }}
	}})
	if err != nil || w.Run() == nil {
		t.Errorf("what is not durable is forgotten, %v", err)
	}
}

// TestClockOfANode checks that World.Clock returns the node's view and does not count as touched by a fault.
func TestClockOfANode(t *testing.T) {
	off := 0
	w := act(t, func(c *Config[string]) {
		c.Schedule = Schedule{{Kind: Skew, At: Second, For: Second, Nodes: Nodes(1), Amount: 3 * Second}, {Kind: Crash, At: Second + 1, For: 1, Nodes: Nodes(0)}}
		c.Invariant = func(w *World[string]) error {
			if w.Clock(1).Wall == w.Clock(0).Wall+int64(3*Second) {
				off++
			}
			return nil
		}
	}, func(Boot[string]) *actor { return &actor{} })
	if off == 0 || w.Faults()[0].Touched != 0 {
		t.Errorf("off in %d events, the fault touched %d", off, w.Faults()[0].Touched)
	}
}
