package policy

import (
	_ "embed"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"
)

//go:embed testdata/scenarios.txt
var scenarios string

// The words of the scenarios, in the order of the constants.
var (
	goals    = []string{"any", "quorum", "leader", "fresher"}
	failures = []string{"", "no-quorum", "rejected", "unanswered", "unreachable"}
	results  = []string{"", "missed", "foreign", "unready", "isolated", "ready"}
)

func TestScenarios(t *testing.T) {
	for _, text := range strings.Split(scenarios, "\nscenario ")[1:] {
		lines := strings.Split(strings.TrimSpace(text), "\n")
		t.Run(lines[0], func(t *testing.T) {
			s := scenario{now: time.Unix(0, 0)}
			for i, line := range lines[1:] {
				command, want, _ := strings.Cut(line, " -> ")
				words := strings.Fields(command)
				if got := s.run(words[0], words[1:]); got != want {
					t.Fatalf("step %d, %s: got %q, want %q", i+1, command, got, want)
				}
			}
		})
	}
}

type scenario struct {
	Policy
	now   time.Time
	route Route
	wait  Wait
}

func (s *scenario) run(command string, args []string) string {
	var arg [3]string
	copy(arg[:], args)
	var e *Endpoint
	if i := slices.IndexFunc(s.Endpoints, func(e *Endpoint) bool { return e.Name == arg[0] }); i >= 0 {
		e = s.Endpoints[i]
	}
	switch command {
	case "endpoints":
		for i, name := range args {
			s.Endpoints = append(s.Endpoints, &Endpoint{Name: name, Shard: "1", Latency: time.Millisecond, Rank: uint32(i)})
		}
	case "set":
		set(e, arg[1], arg[2])
	case "sleep":
		s.now = s.now.Add(duration(arg[0]))
	case "heard":
		s.Heard(e, arg[1] == "lagging", strings.TrimPrefix(arg[1], "lagging"))
	case "served":
		s.Served(duration(arg[0]))
	case "call":
		s.route = Route{Goal: Goal(slices.Index(goals, arg[0])), Shard: strings.Trim(arg[1], "?")}
	case "fail":
		s.Failed(s.now, &s.route, e, Failure(slices.Index(failures, arg[1])), duration(arg[2]))
	case "probed":
		e.Probed(s.now, ProbeResult(slices.Index(results, arg[1])))
	case "send":
		s.wait = Wait{At: e, Since: s.now, Patience: duration(arg[1])}
		s.wait.Keyed = slices.Contains(args, "keyed")
		s.wait.Urgent = slices.Contains(args, "urgent")
		if arg[1] == "command" {
			s.wait.Patience = s.CommandPatience()
		}
	default:
		return s.query(command)
	}
	return ""
}

func (s *scenario) query(command string) string {
	switch command {
	case "next":
		return names(s.next())
	case "rest":
		var tried []*Endpoint
		for next := s.next(); next != nil; next = s.next() {
			tried = append(tried, next)
		}
		return names(tried...)
	case "refuse":
		for next := s.next(); next != nil; next = s.next() {
			s.Failed(s.now, &s.route, next, NoQuorum, 0)
		}
		return strconv.Itoa(len(s.route.tried))
	case "pause":
		s.route.NewRound()
		return strconv.FormatInt(s.route.Backoff().Milliseconds(), 10)
	case "probes":
		return names(s.DueProbes(s.now)...)
	case "review":
		failure, due := s.Review(s.now, &s.wait)
		return failures[failure] + names(due...)
	case "drain":
		count := 0
		for s.TakeRetry(s.now) {
			count++
		}
		return strconv.Itoa(count)
	case "discovery":
		return strconv.FormatInt(s.DiscoveryInterval(s.now).Milliseconds(), 10)
	}
	return "unknown command"
}

func (s *scenario) next() *Endpoint {
	e := s.Next(s.now, &s.route)
	if e != nil {
		s.route.Try(e)
	}
	return e
}

func set(e *Endpoint, fact, value string) {
	switch fact {
	case "shard":
		e.Shard = value
	case "latency":
		e.Latency = duration(value)
	case "indirect":
		e.Indirect = true
	case "other-region":
		e.OtherRegion = true
	case "other-zone":
		e.OtherZone = true
	}
}

// duration parses a number of milliseconds. Any other word is 0.
func duration(word string) time.Duration {
	d, _ := time.ParseDuration(word + "ms")
	return d
}

func names(endpoints ...*Endpoint) string {
	var all []string
	for _, e := range endpoints {
		if e != nil {
			all = append(all, e.Name)
		}
	}
	return strings.Join(all, " ")
}
