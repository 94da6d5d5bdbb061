package picture

import (
	"bytes"
	"encoding/json"
	"regexp"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/netsim"
)

// TestShiVizReadsTheLog applies ShiViz's validation rules. Each line must match the expression. Each vector clock
// must count its own host from 1 without gaps, refer only to known hosts and events, and be consistent with the
// messages.
func TestShiVizReadsTheLog(t *testing.T) {
	p := New(names())
	play(t, p, twoFaults, 100*netsim.Millisecond)
	for i := range p.events {
		p.events[i].text += "\n{\"a\":1} x {\"b\":7} \u2028"
	}
	var log bytes.Buffer
	if err := p.WriteShiViz(&log); err != nil {
		t.Fatal(err)
	}
	format, rest, _ := strings.Cut(log.String(), "\n")
	delimiter, lines, _ := strings.Cut(rest, "\n")
	if delimiter != "" {
		t.Errorf("the delimiter is %q", delimiter)
	}
	line := regexp.MustCompile(format)
	all := line.FindAllStringSubmatch(lines, -1)
	if len(all) != strings.Count(lines, "\n") || len(all) < 50 {
		t.Fatalf("%d events on %d lines", len(all), strings.Count(lines, "\n"))
	}
	type moment struct {
		host string
		time uint64
	}
	clocks := make(map[moment]map[string]uint64)
	last := make(map[string]uint64)
	joined, lost := 0, 0
	for _, match := range all {
		host := match[line.SubexpIndex("host")]
		var clock map[string]uint64
		if err := json.Unmarshal([]byte(match[line.SubexpIndex("clock")]), &clock); err != nil {
			t.Fatal(err)
		}
		if clock[host] != last[host]+1 {
			t.Fatalf("the clock of %s goes from %d to %d", host, last[host], clock[host])
		}
		// A clock must dominate the clocks of the events that it refers to.
		want := map[string]uint64{}
		for other, n := range clock {
			source, known := clocks[moment{other, n}], other != host
			if known && source == nil {
				t.Fatalf("%s knows of event %d of %s, which comes later", host, n, other)
			}
			for third, m := range source {
				want[third] = max(want[third], m)
			}
			if known && clocks[moment{host, last[host]}][other] < n {
				joined++
			}
		}
		for other, n := range want {
			if other != host && clock[other] != n {
				t.Errorf("event %d of %s knows of event %d of %s, should of %d", clock[host], host, clock[other], other, n)
			}
		}
		last[host]++
		clocks[moment{host, last[host]}] = clock
		if strings.Contains(match[line.SubexpIndex("event")], "(lost ") {
			lost++
		}
	}
	if joined < 20 || lost == 0 || len(last) != 4 {
		t.Errorf("%d arrows, %d losses, %d hosts", joined, lost, len(last))
	}
}

// TestTraceFollowsItsFormat checks the requirements of the Trace Event Format and Perfetto: phases are known and have
// their fields, slices on a track nest, each arrow begins and ends once at a slice, and every begin event has an end.
func TestTraceFollowsItsFormat(t *testing.T) {
	p := New(names())
	play(t, p, twoFaults, 100*netsim.Millisecond)
	p.Mark(85*netsim.Millisecond, 0, "a is wrong")
	var trace bytes.Buffer
	if err := p.WritePerfetto(&trace); err != nil {
		t.Fatal(err)
	}
	type track struct{ Process, Thread int }
	var file struct {
		TraceEvents []struct {
			Name, Cat, Ph, ID, BP, S string
			TS                       *float64
			Dur                      float64
			Pid, Tid                 *int
			Args                     map[string]string
		}
		DisplayTimeUnit string
	}
	decoder := json.NewDecoder(&trace)
	decoder.DisallowUnknownFields()
	if err := decoder.Decode(&file); err != nil {
		t.Fatal(err)
	}
	type slice struct{ from, until float64 }
	slices := make(map[track][]slice)
	arrows, open, phases := make(map[string]float64), make(map[string]float64), make(map[string]int)
	for _, e := range file.TraceEvents {
		if e.TS == nil || e.Pid == nil || e.Tid == nil || e.Name == "" {
			t.Fatalf("%+v lacks a field", e)
		}
		phases[e.Ph]++
		on := track{*e.Pid, *e.Tid}
		top := slice{}
		if n := len(slices[on]); n > 0 {
			top = slices[on][n-1]
		}
		switch e.Ph {
		case "M":
			if e.Args["name"] == "" {
				t.Errorf("%+v names nothing", e)
			}
		case "X":
			added := slice{*e.TS, *e.TS + e.Dur}
			const rounding = 1e-4
			if added.from < top.from || added.from < top.until-rounding && added.until > top.until+rounding {
				t.Errorf("%q at %v for %v overlaps with %v", e.Name, *e.TS, e.Dur, top)
			}
			slices[on] = append(slices[on], added)
		case "s", "f":
			if top.from != *e.TS || top.until == top.from {
				t.Errorf("an arrow at %v joins no slice: the last is %v", *e.TS, top)
			}
			begin, begun := arrows[e.ID]
			if begun != (e.Ph == "f") || begun && begin > *e.TS || e.Ph == "f" && e.BP != "e" {
				t.Errorf("arrow %+v", e)
			}
			arrows[e.ID] = *e.TS
		case "b":
			open[e.ID] = *e.TS
		case "e":
			if from, begun := open[e.ID]; !begun || from > *e.TS {
				t.Errorf("%q ends and did not begin", e.Name)
			}
			delete(open, e.ID)
		case "i":
			if e.S != "g" {
				t.Errorf("scope %q", e.S)
			}
		default:
			t.Errorf("phase %q", e.Ph)
		}
	}
	if len(open) > 0 || phases["s"] != phases["f"] || phases["s"] < 15 || phases["b"] != 2 || phases["i"] != 1 {
		t.Errorf("phases %v, open %v", phases, open)
	}
}
