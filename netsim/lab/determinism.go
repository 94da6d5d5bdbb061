package lab

import "fmt"

// FirstDifference runs a case twice and describes the first difference between the runs. It returns "" if they are
// identical.
func FirstDifference(system System, c *Case) string {
	var first []string
	one := system.Runner().Replay(c, Options{Trace: func(line string) { first = append(first, line) }})
	if one.Failure != nil && one.Failure.Slow {
		return "" // the caller's next run finds the same failure
	}
	at, difference := 0, ""
	other := system.Runner().Replay(c, Options{Trace: func(line string) {
		if difference == "" && (at >= len(first) || first[at] != line) {
			was := "(no more events)"
			if at < len(first) {
				was = first[at]
			}
			difference = fmt.Sprintf("event %d of the first run is\n    %s\n  but in the second run it is\n    %s", at+1, was, line)
		}
		at++
	}})
	switch {
	case one.Digest == other.Digest:
		return ""
	case difference != "":
		return difference
	case at < len(first):
		return fmt.Sprintf("event %d of the first run is\n    %s\n  but the second run ends before it", at+1, first[at])
	}
	return "the traces are equal, but the contents of messages, records or states differ"
}
