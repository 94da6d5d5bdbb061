package lab

import (
	"testing"

	"github.com/sequitur-kv/sequitur/netsim"
)

func TestFaultDescriptions(t *testing.T) {
	names := []string{"n1", "n2", "n3", "n4"}
	for text, want := range map[string]string{
		"at 1s for 2s partition n1,n2 | n3..n4": "the network splits into n1 and n2 | n3 and n4 for 2 s",
		"at 1s for 2s bridge n1 | n2 via n3":    "n1 | n2 are connected only through n3 for 2 s",
		"at 1s for 2s block n1 -> n2,n3":        "messages from n1 to n2 and n3 are blocked for 2 s",
		"at 1s for 2s isolate n3":               "n3 is cut off from all other nodes for 2 s",
		"at 1s for 2s isolate n3,n4 from n1,n2": "n3 and n4 are cut off from n1 and n2 for 2 s",
		"at 1s for 2s loss 1/5 n1 -> n2":        "1/5 of the messages from n1 to n2 are lost for 2 s",
		"at 1s for 2s duplicate 1/4 all":        "1/4 of the messages on all links arrive twice for 2 s",
		"at 1s for 2s reorder 50ms n1":          "messages to and from n1 are reordered by random delays of up to 50 ms for 2 s",
		"at 1s for 2s delay 100ms n1..n3 -> n4": "messages from n1, n2 and n3 to n4 are delayed by 100 ms for 2 s",
		"at 1s for 2s clog n1 -> n2":            "messages from n1 to n2 are held back for 2 s",
		"at 1s for 2s pause n2":                 "n2 is paused for 2 s",
		"at 1s for 2s slow 5ms n2":              "n2 is slowed by 5 ms per event for 2 s",
		"at 1s for 2s crash n1,n2":              "n1 and n2 crashed (disk intact) and stayed down for 2 s",
		"at 1s for 2s wipe n1":                  "n1 crashed (disk lost) and stayed down for 2 s",
		"at 1s for 2s skew -250ms n1":           "the clock of n1 is off by -250 ms for 2 s",
		"at 1s for 2.0004s jump +2s n1":         "the clock of n1 jumps by 2 s and drifts back for 2 s",
		"at 1s for 500us freeze n1":             "the clock of n1 is frozen for 500 us",
		"at 1s for 2s slow-sync 30ms n1":        "syncs on n1 take 30 ms longer for 2 s",
		"at 1s for 2s tear n1":                  "n1 crashed (torn write) and stayed down for 2 s",
		"at 1s for 2s fail-disk n1":             "disk writes on n1 fail, which ends the process, for 2 s",
		"at 1s for 2s fill-disk n1,n2":          "the disk of n1 and n2 is full for 2 s",
		"at 1s for 2s false-sync n1":            "the disk of n1 acknowledges syncs without writing the data for 2 s",
		"at 1s for 2s short-memory n1":          "n1 is low on memory for 2 s",
		"at 1s for 2s fill-memory n1,n2":        "n1 and n2 are out of memory for 2 s",
		"at 1s for 2s stop n1":                  "n1 is shut down gracefully (disk intact) for 2 s",
		"at 1s for 2s unmount n1":               "n1 ran on an empty disk (own disk intact) for 2 s",
		"at 1s for 2s replace n1,n2":            "n1 and n2 are shut down gracefully (disk lost) for 2 s",
		"at 1s kill n1,n2":                      "n1 and n2 crashed and never came back",
	} {
		schedule, err := netsim.ParseSchedule(text, names)
		if err != nil {
			t.Fatal(err)
		}
		if got := describeTimedFault(&schedule[0], names); got != want {
			t.Errorf("%s\n got        %s\n want      %s", text, got, want)
		}
	}
}

func TestTriggeredFaultDescriptions(t *testing.T) {
	names := []string{"n1", "n2", "n3"}
	effect := netsim.Fault{Kind: netsim.Pause, For: 2 * netsim.Second, Nodes: netsim.Nodes(0, 2)}
	for text, want := range map[string]string{
		"when a.b then pause others for 2s":                      "when n2 reaches a.b, n1 and n3 are paused for 2 s",
		"when 2nd a.b then pause others for 2s":                  "when n2 reaches a.b (reached 1 time before), n1 and n3 are paused for 2 s",
		"when 9th a.b at n2 then after 50ms pause others for 2s": "50 ms after n2 reaches a.b (reached 8 times before), n1 and n3 are paused for 2 s",
	} {
		schedule, err := netsim.ParseSchedule(text, names)
		if err != nil {
			t.Fatal(err)
		}
		report := netsim.FaultReport{Fault: schedule[0], Effect: effect, Met: 1}
		if got := DescribeFault(&report, names); got != want {
			t.Errorf("%s\n got        %s\n want      %s", text, got, want)
		}
	}
}
