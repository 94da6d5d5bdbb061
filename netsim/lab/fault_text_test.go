package lab

import (
	"testing"

	"github.com/sequitur-kv/sequitur/netsim"
)

func TestFaultsInWords(t *testing.T) {
	names := []string{"n1", "n2", "n3", "n4"}
	for text, want := range map[string]string{
		"at 1s for 2s partition n1,n2 | n3..n4": "the network splits into n1 and n2 | n3 and n4 for 2 s",
		"at 1s for 2s bridge n1 | n2 via n3":    "n1 | n2 see each other through n3 only for 2 s",
		"at 1s for 2s block n1 -> n2,n3":        "nothing gets from n1 to n2 and n3 for 2 s",
		"at 1s for 2s isolate n3":               "n3 is cut off from everybody for 2 s",
		"at 1s for 2s isolate n3,n4 from n1,n2": "n3 and n4 are cut off from n1 and n2 for 2 s",
		"at 1s for 2s loss 1/5 n1 -> n2":        "1/5 of the messages from n1 to n2 get lost for 2 s",
		"at 1s for 2s duplicate 1/4 all":        "1/4 of the messages everywhere arrive twice for 2 s",
		"at 1s for 2s reorder 50ms n1":          "messages to and from n1 take up to 50 ms longer, each its own time, for 2 s",
		"at 1s for 2s delay 100ms n1..n3 -> n4": "messages from n1, n2 and n3 to n4 take 100 ms longer for 2 s",
		"at 1s for 2s clog n1 -> n2":            "messages from n1 to n2 are held back for 2 s",
		"at 1s for 2s pause n2":                 "n2 is paused for 2 s",
		"at 1s for 2s slow 5ms n2":              "n2 takes 5 ms longer for everything for 2 s",
		"at 1s for 2s crash n1,n2":              "n1 and n2 crashed, with the disk kept, for 2 s",
		"at 1s for 2s wipe n1":                  "n1 crashed, and the disk is lost, for 2 s",
		"at 1s for 2s skew -250ms n1":           "the clock of n1 is off by -250 ms for 2 s",
		"at 1s for 2.0004s jump +2s n1":         "the clock of n1 jumps by 2 s, to come back slowly, for 2 s",
		"at 1s for 500us freeze n1":             "the clock of n1 stands still for 500 us",
		"at 1s for 2s slow-sync 30ms n1":        "the disk of n1 takes 30 ms longer for 2 s",
		"at 1s for 2s tear n1":                  "n1 crashed in the middle of writing, with a part of it on disk, for 2 s",
		"at 1s for 2s fail-disk n1":             "the disk of n1 refuses what is written, which ends the process, for 2 s",
		"at 1s for 2s fill-disk n1,n2":          "the disk of n1 and n2 is full for 2 s",
		"at 1s for 2s false-sync n1":            "the disk of n1 says that it wrote what it did not for 2 s",
		"at 1s for 2s short-memory n1":          "the memory of n1 is short for 2 s",
		"at 1s for 2s fill-memory n1,n2":        "the memory of n1 and n2 is full for 2 s",
		"at 1s for 2s stop n1":                  "n1 is stopped in order, with the disk kept, for 2 s",
		"at 1s for 2s replace n1,n2":            "n1 and n2 are stopped in order, and the disk is lost, for 2 s",
		"at 1s kill n1,n2":                      "n1 and n2 crashed and never came back",
	} {
		schedule, err := netsim.ParseSchedule(text, names)
		if err != nil {
			t.Fatal(err)
		}
		if got := faultInWords(&schedule[0], names); got != want {
			t.Errorf("%s\n is told as %s\n want      %s", text, got, want)
		}
	}
}

func TestTriggeredFaultsInWords(t *testing.T) {
	names := []string{"n1", "n2", "n3"}
	effect := netsim.Fault{Kind: netsim.Pause, For: 2 * netsim.Second, Nodes: netsim.Nodes(0, 2)}
	for text, want := range map[string]string{
		"when a.b then pause others for 2s":                      "as n2 meets a.b, n1 and n3 are paused for 2 s",
		"when 2nd a.b then pause others for 2s":                  "as n2 meets a.b, which had been met 1 time before, n1 and n3 are paused for 2 s",
		"when 9th a.b at n2 then after 50ms pause others for 2s": "50 ms after n2 meets a.b, which had been met 8 times before, n1 and n3 are paused for 2 s",
	} {
		schedule, err := netsim.ParseSchedule(text, names)
		if err != nil {
			t.Fatal(err)
		}
		report := netsim.FaultReport{Fault: schedule[0], Effect: effect, Met: 1}
		if got := FaultInWords(&report, names); got != want {
			t.Errorf("%s\n is told as %s\n want      %s", text, got, want)
		}
	}
}
