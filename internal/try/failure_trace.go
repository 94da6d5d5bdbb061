package try

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"github.com/sequitur-kv/sequitur/internal/base/words"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/program"
	"github.com/sequitur-kv/sequitur/netsim/program/web"
)

// routineHeaders matches common HTTP header lines, such as Content-Type, which are omitted from a failure trace.
var routineHeaders = regexp.MustCompile(`(?im)^(content-type|accept[\w-]*|user-agent|origin|referer|sec-[\w-]+|authorization|cookie):.*\n?`)

// describeMessage formats a message for a failure trace.
func (c console) describeMessage(m program.Message) string {
	c.collectMessageSecrets(m)
	m.Header = routineHeaders.ReplaceAllString(m.Header, "")
	return m.String()
}

var (
	writtenValue         = regexp.MustCompile(`\bv\d{5}\b`)
	uneventfulRead       = regexp.MustCompile(`^c\d+ sends to \S+: GET .*; response: (200|404)`)
	clientRequest        = regexp.MustCompile(`^c\d+ sends to `)
	machineEvent         = regexp.MustCompile(`^\S+: `) // a trace line that starts with the name of a machine
	lastingEvent         = regexp.MustCompile(`^\S+: (recovered its|exited with|interrupted|.*had no space)`)
	connectionBreakEvent = regexp.MustCompile(`^connections to `)
)

// removeUnrelatedEvents shortens a failure trace. It removes the events before the clients started, and those unrelated
// to the value that failed the check. Minimizing the failing run leaves many such events if it runs out of time, or if
// a request depends on earlier ones.
func (f *failureReport) removeUnrelatedEvents(clientStart netsim.Time) {
	const short = 6 // lines
	value, clientsStarted := writtenValue.FindString(f.Text), false
	f.Story = slices.DeleteFunc(f.Story, func(s traceEvent) bool {
		idle := value != "" && uneventfulRead.MatchString(s.Text) && !strings.Contains(s.Text, value)
		clientsStarted = clientsStarted || !machineEvent.MatchString(s.Text)
		return !s.Wrong && (idle || !clientsStarted && s.Seconds < clientStart.Duration().Seconds())
	})
	if value == "" || len(f.Story) <= short {
		return
	}
	var kept []traceEvent
	wrote := "" // the client whose request with the value is in flight
	for i, s := range f.Story {
		keep := false
		switch client := clientRequest.FindString(s.Text); {
		case client != "":
			request, _, _ := strings.Cut(s.Text, "; ")
			if keep = strings.Contains(request, value) || f.Rule != web.DuplicateWrite && f.Rule != web.LostWrite && f.Rule != web.WrongAnswer; keep {
				wrote = client
			} else if client == wrote {
				wrote = ""
			}
		case machineEvent.MatchString(s.Text):
			near := len(kept) > 0 && s.Seconds-kept[len(kept)-1].Seconds < 1
			keep = wrote != "" && near || lastingEvent.MatchString(s.Text) || f.Rule == web.WrongAnswer && i+1 < len(f.Story) && f.Story[i+1].Wrong
		default:
			keep = !connectionBreakEvent.MatchString(s.Text) // the server's own events already show each broken connection
		}
		if keep || s.Wrong {
			kept = append(kept, s)
		}
		if s.Wrong {
			break
		}
	}
	f.Omitted, f.Story = len(f.Story)-len(kept), kept
}

var sqliteFiles = regexp.MustCompile(`Lost: .*?\S-(wal|journal)\b`)

// knownDataLossCause returns the explanation for a data loss whose trace matches a known pattern, or "".
func (f *failureReport) knownDataLossCause() string {
	for _, s := range f.Story {
		if m := sqliteFiles.FindStringSubmatch(s.Text); m != nil && f.Rule == web.LostWrite {
			return "SQLite may lose its last commits when the power fails, as its setting synchronous allows. To prevent that, set it to " +
				map[string]string{"wal": "FULL", "journal": "EXTRA"}[m[1]]
		}
	}
	return ""
}

// collapseCrashLoop omits most exit events of a program in a crash loop, if they differ only in their numbers.
func collapseCrashLoop(trace []traceEvent) (collapsed []traceEvent) {
	seen := map[string]int{}
	for i, s := range trace {
		about := strings.Join(strings.FieldsFunc(s.Text, unicode.IsDigit), "")
		if seen[about]++; seen[about] > 3 && strings.Contains(about, " exited with status ") && !s.Wrong && i < len(trace)-1 {
			continue
		}
		collapsed = append(collapsed, s)
	}
	if left := len(trace) - len(collapsed); left > 0 {
		last := len(collapsed) - 1
		collapsed = slices.Insert(collapsed, last, traceEvent{Seconds: collapsed[last].Seconds, Text: fmt.Sprintf("(%s like those above)", words.Counted(left, "line"))})
	}
	return collapsed
}
