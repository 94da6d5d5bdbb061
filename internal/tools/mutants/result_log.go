package main

import (
	"bufio"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
)

// detectionResult is the result of trying to detect a mutant.
type detectionResult struct {
	by      string // one of the constants below; "" if simulation missed it and tests have not run
	how     string // the rule or test that failed, or why simulation missed it
	seconds float64
}

const (
	byRuns   = "runs"
	byTests  = "tests"
	survived = "nobody"
)

// The classes of mutants that simulation misses. They begin detectionResult.how.
const (
	neverTriggered = "never triggered" // no run changed
	notNoticed     = "not noticed"     // runs changed, but no rule failed
)

// resultLog is an append-only file of detection results by mutant name, from which a later run resumes. If a mutant has
// several lines, the last one counts.
type resultLog struct {
	mutex    sync.Mutex // serializes add
	file     *os.File
	outcomes map[string]detectionResult
}

func openResultLog(name string) (*resultLog, error) {
	if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
		return nil, err
	}
	r := &resultLog{outcomes: make(map[string]detectionResult)}
	text, err := os.ReadFile(name)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	for line := range strings.Lines(string(text)) {
		parts := strings.SplitN(strings.TrimSuffix(line, "\n"), "\t", 4)
		if len(parts) < 4 {
			continue // an earlier run was killed while it was writing this line
		}
		seconds, err := strconv.ParseFloat(parts[1], 64)
		if err != nil {
			return nil, fmt.Errorf("%s is not a file of mutant results: %w", name, err)
		}
		r.outcomes[parts[3]] = detectionResult{by: parts[0], how: parts[2], seconds: seconds}
	}
	r.file, err = os.OpenFile(name, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o644)
	return r, err
}

func (r *resultLog) add(m mutant, result detectionResult) error {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	r.outcomes[m.name] = result
	_, err := fmt.Fprintf(r.file, "%s\t%.2f\t%s\t%s\n", result.by, result.seconds, collapseSpace(result.how), m.name)
	return err
}

// harmlessMutants holds the names, or name prefixes, of mutants that cannot harm a client, with the reasons.
type harmlessMutants []struct{ name, why string }

// readHarmlessMutants parses a list of harmless mutants. An entry has one or more lines with a name, or with a prefix
// followed by *, and then the reason on indented lines.
func readHarmlessMutants(name string) (harmlessMutants, error) {
	file, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer func() { _ = file.Close() }()
	var all harmlessMutants
	for lines := bufio.NewScanner(file); lines.Scan(); {
		switch line := lines.Text(); {
		case line == "" || line[0] == '#':
		case line[0] != '\t':
			all = append(all, struct{ name, why string }{name: line})
		case len(all) == 0:
			return nil, fmt.Errorf("%s: the reason %q has no mutant name before it", name, line)
		default:
			last := &all[len(all)-1]
			last.why = strings.TrimSpace(last.why + " " + strings.TrimSpace(line))
		}
	}
	for i, r := range slices.Backward(all) {
		if r.why != "" {
			continue
		}
		if i == len(all)-1 {
			return nil, fmt.Errorf("%s: the mutant %q needs a reason on the next line", name, r.name)
		}
		all[i].why = all[i+1].why
	}
	return all, nil
}

// reason returns why a mutant is harmless, or "" if it is not listed.
func (r harmlessMutants) reason(mutant string) string {
	for _, entry := range r {
		prefix, isPrefix := strings.CutSuffix(entry.name, "*")
		if entry.name == mutant || isPrefix && strings.HasPrefix(mutant, prefix) {
			return entry.why
		}
	}
	return ""
}
