package netsim

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// TestChanceFaults checks that a file or connection fault hits only its target, and only operations of its kind.
func TestChanceFaults(t *testing.T) {
	var got [3][3]bool
	act(t, func(c *Config[string]) {
		c.Schedule = Schedule{
			{Kind: FailSync, Nodes: Nodes(0), For: 2 * Second, Chance: Ratio{1, 1}},
			{Kind: Break, Nodes: Nodes(1), For: 2 * Second, Chance: Ratio{1, 1}},
		}
	}, func(b Boot[string]) *actor {
		return &actor{
			start: func(_ Clock, out *Outbox[string]) { out.WakeAt(Second) },
			wake: func(_ Clock, out *Outbox[string]) {
				got[b.ID] = [3]bool{out.DiskFails(FailSync), out.BreaksConnection(), out.DiskFails(FlipBit)}
			},
		}
	})
	if want := [3][3]bool{{true, false, false}, {false, true, false}}; got != want {
		t.Errorf("got %v, want %v", got, want)
	}
}

// TestReportActivity checks that an activity is observed, and leaves the digest unchanged.
func TestReportActivity(t *testing.T) {
	boot := func(b Boot[string]) *actor {
		return &actor{start: func(_ Clock, out *Outbox[string]) {
			if b.ID == 1 && out.TracingEnabled() {
				out.ReportActivity("compacts")
			}
		}}
	}
	var seen []string
	observed := act(t, func(c *Config[string]) {
		c.Observe = func(o Observation) { seen = append(seen, o.Kind.String()+" "+o.Text()) }
	}, boot)
	if plain := act(t, defaultConfig, boot); !slices.Contains(seen, "told compacts") || plain.Digest() != observed.Digest() {
		t.Errorf("the observations are %q, and the digests %x and %x", seen, plain.Digest(), observed.Digest())
	}
}

// callLog is a Host that lists its calls.
type callLog []string

func (l *callLog) add(args ...any)                          { *l = append(*l, strings.TrimSpace(fmt.Sprintln(args...))) }
func (l *callLog) Send(to NodeID, m string, after Position) { l.add("send", to, m, after) }
func (l *callLog) Append(record []byte) Position            { l.add("append", string(record)); return 7 }
func (l *callLog) ForgetRecords(upTo Position)              { l.add("forget", upTo) }
func (l *callLog) DiskFull() bool                           { return true }
func (l *callLog) WakeAt(t Time)                            { l.add("wake", t) }
func (l *callLog) Exit()                                    { l.add("exit") }
func (l *callLog) Log(line string)                          { l.add("log", line) }

func TestOutboxOfHost(t *testing.T) {
	var calls callLog
	out := NewOutbox[string](&calls)
	out.Send(2, "m", out.Append([]byte("r")))
	out.Probe("ignored")
	out.ForgetRecords(3)
	out.WakeAt(Second)
	out.Log("line")
	out.Exit()
	if want := (callLog{"append r", "send 2 m 7", "forget 3", "wake 1s", "log line", "exit"}); !slices.Equal(calls, want) {
		t.Errorf("got %q, want %q", calls, want)
	}
	if !out.DiskFull() || out.DiskFails(FailSync) || out.BreaksConnection() || out.MemoryShort() {
		t.Error("the outbox must report the host's full disk, and no fault")
	}
}
