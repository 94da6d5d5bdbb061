//go:build linux

package main

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"go.yaml.in/yaml/v3"

	"github.com/sequitur-kv/sequitur/client/storetest"
	"github.com/sequitur-kv/sequitur/internal/test/load"
	"github.com/sequitur-kv/sequitur/internal/test/poll"
)

const (
	alertsFile  = "../../deploy/prometheus-alerts.yaml"
	runbookFile = "../../docs/store/runbook.md"
)

// hasPromtool reports whether the tests must evaluate the alert rules.
func hasPromtool() bool { return os.Getenv("SEQUITUR_ALERTS") != "" }

func skipWithoutPromtool(t *testing.T) {
	t.Helper()
	if !hasPromtool() {
		t.Skip("make test-with WHAT=alerts runs it")
	}
	t.Parallel()
}

func readText(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

type alertRule struct {
	Alert, Expr         string
	Labels, Annotations map[string]string
}

// entry returns the anchor of the rule's entry in the runbook.
func (r alertRule) entry() string {
	_, anchor, _ := strings.Cut(r.Annotations["runbook_url"], "/docs/store/runbook.md#")
	return anchor
}

func alertRules(t *testing.T) []alertRule {
	t.Helper()
	var file struct{ Groups []struct{ Rules []alertRule } }
	if err := yaml.Unmarshal([]byte(readText(t, alertsFile)), &file); err != nil || len(file.Groups) != 1 {
		t.Fatalf("%d groups of rules: %v", len(file.Groups), err)
	}
	return file.Groups[0].Rules
}

// runbookEntries returns the text of each entry, by its anchor.
func runbookEntries(t *testing.T) map[string]string {
	entries := map[string]string{}
	for _, section := range strings.Split(readText(t, runbookFile), "\n## ")[1:] {
		title, text, _ := strings.Cut(section, "\n")
		entries[strings.ReplaceAll(strings.ToLower(title), " ", "-")] = text
	}
	return entries
}

// scrape is the value of each series, with the labels that Prometheus adds.
type scrape map[string]float64

var seriesLine = regexp.MustCompile(`(?m)^(sequitur_\w+)(?:\{(.*)\})? (\S+)$`)

// scrapeNodes returns the series of the metrics that the rules use.
func scrapeNodes(t *testing.T, addresses []string) scrape {
	all, rules := scrape{}, readText(t, alertsFile)
	for _, address := range addresses {
		target := fmt.Sprintf(`job="sequitur",instance=%q`, address)
		_, text, _, err := new(nodeClient).get(t.Context(), address, "/metrics", poll.Timeout)
		if all["up{"+target+"}"] = 0; err == nil {
			all["up{"+target+"}"] = 1
		}
		for _, found := range seriesLine.FindAllStringSubmatch(string(text), -1) {
			value, _ := strconv.ParseFloat(found[3], 64) // the node prints numbers
			if strings.Contains(rules, found[1]) {
				all[found[1]+"{"+strings.TrimSuffix(target+","+found[2], ",")+"}"] = value
			}
		}
	}
	return all
}

// evaluateAlerts repeats the scrapes, one a minute, for longer than any rule waits. It returns an error unless all the
// named alerts fire or, without names, none does.
func evaluateAlerts(t *testing.T, scrapes []scrape, names ...string) error {
	repeated := make([]scrape, 36)
	for i := range repeated {
		repeated[i] = scrapes[i%len(scrapes)]
	}
	return replayAlerts(t, repeated, time.Minute, "firing", names...)
}

// replayAlerts evaluates the rules at each of the scrapes, which are an interval apart. It returns an error unless all
// the named alerts are in the state, pending or firing, at some time or, without names, none ever is.
func replayAlerts(t *testing.T, scrapes []scrape, interval time.Duration, state string, names ...string) error {
	intervals := func(n int) string { return fmt.Sprint(int64(n)*interval.Milliseconds(), "ms") }
	type object = map[string]any
	union, series := scrape{}, []object{}
	for _, s := range scrapes {
		maps.Copy(union, s)
	}
	for name := range union {
		values := slices.Repeat([]string{"stale"}, len(scrapes))
		for i := range values {
			if value, ok := scrapes[i][name]; ok {
				values[i] = strconv.FormatFloat(value, 'f', -1, 64)
			}
		}
		series = append(series, object{"series": name, "values": strings.Join(values, " ")})
	}
	selector, want := fmt.Sprintf("alertstate=%q", state), []object{}
	if len(names) > 0 {
		selector += fmt.Sprintf(`,alertname=~%q`, strings.Join(names, "|"))
	}
	query := fmt.Sprintf("count_over_time(ALERTS{%s}[%s])", selector, intervals(len(scrapes)))
	if len(names) > 0 { // otherwise an error shows the labels of each alert, and its number of scrapes
		query = "group by (alertname) (" + query + ")"
	}
	for _, name := range names {
		want = append(want, object{"labels": fmt.Sprintf("{alertname=%q}", name), "value": 1})
	}
	check := object{"expr": query, "eval_time": intervals(len(scrapes) - 1), "exp_samples": want}
	rules, _ := filepath.Abs(alertsFile) // promtool reports a wrong path
	text, _ := json.Marshal(object{      // all values encode
		"rule_files": []string{rules}, "evaluation_interval": intervals(1),
		"tests": []object{{"interval": intervals(1), "input_series": series, "promql_expr_test": []object{check}}},
	})
	path := filepath.Join(t.TempDir(), "test.yaml")
	if err := os.WriteFile(path, text, 0o600); err != nil {
		t.Fatal(err)
	}
	return promtool(t, "test", "rules", path)
}

func promtool(t *testing.T, args ...string) error {
	if output, err := exec.CommandContext(t.Context(), "promtool", args...).CombinedOutput(); err != nil {
		return fmt.Errorf("promtool: %w\n%s", err, output)
	}
	return nil
}

// wantAlerts waits until the nodes are in a state that fires the named alerts if it lasts or, without names, none.
func wantAlerts(t *testing.T, addresses []string, names ...string) {
	t.Helper()
	poll.UntilNil(t, fmt.Sprint("the alerts ", names), func() error {
		err := evaluateAlerts(t, []scrape{scrapeNodes(t, addresses)}, names...)
		if err != nil {
			time.Sleep(time.Second) // promtool is so expensive that it would starve the nodes
		}
		return err
	})
}

// wantStatus waits until kvnode status exits with code, and prints all the texts. It returns that output.
func wantStatus(t *testing.T, address string, code int, texts ...string) (output string) {
	t.Helper()
	poll.UntilNil(t, fmt.Sprintf("kvnode status to exit with %d and print %q", code, texts), func() error {
		got, stdout, stderr := execute(t.Context(), nil, "status", address)
		output = stdout + stderr
		if got != code || !containsAll(output, texts) {
			return fmt.Errorf("it exits with %d:\n%s", got, output)
		}
		return nil
	})
	return output
}

func containsAll(text string, parts []string) bool {
	return !slices.ContainsFunc(parts, func(part string) bool { return !strings.Contains(text, part) })
}

// wantDisasterNoticed checks that kvnode status fails with the text, and that the alert fires.
func (c *cluster) wantDisasterNoticed(t *testing.T, alert, text string) {
	t.Helper()
	if hasPromtool() {
		wantStatus(t, c.Addresses[0], exitFailed, text)
		wantAlerts(t, c.Addresses, alert)
	}
}

// TestAlertsAreComplete checks that the rules, the runbook, the metrics and the kinds of problem in the source agree.
func TestAlertsAreComplete(t *testing.T) {
	t.Parallel()
	addresses := storetest.Start(t, 2, 1).Addresses()
	exported := strings.Join(slices.Collect(maps.Keys(scrapeNodes(t, addresses))), "\n") + "\nsequitur_problem_info{" // only during a problem
	rules, entries := alertRules(t), runbookEntries(t)
	for _, r := range rules {
		for _, metric := range regexp.MustCompile(`sequitur_\w+`).FindAllString(r.Expr, -1) {
			if !strings.Contains(exported, metric+"{") {
				t.Errorf("%s uses %s, which a node does not export", r.Alert, metric)
			}
		}
		if !strings.Contains(entries[r.entry()], "`"+r.Alert+"`") {
			t.Errorf("%s links to no entry that names it", r.Alert)
		}
	}
	for anchor, text := range entries {
		wantText(t, text, "**Symptom.**", "**Cause.**")
		if len(runbookCommands(t, anchor)) == 0 {
			t.Errorf("the entry %s has no commands", anchor)
		}
		if !slices.ContainsFunc(rules, func(r alertRule) bool { return r.entry() == anchor }) {
			t.Errorf("no alert links to the entry %s", anchor)
		}
		if drills[anchor] == nil && anchor != disasterEntry {
			t.Errorf("no drill runs the commands of the entry %s", anchor)
		}
	}
	kinds := declaredProblemKinds(t)
	if len(kinds) < 12 {
		t.Errorf("found only the kinds of problem %v", kinds)
	}
	for _, kind := range kinds {
		selects := regexp.MustCompile(`kind=~?"([^"]*\|)?` + kind + `[|"]`).MatchString
		switch at := slices.IndexFunc(rules, func(r alertRule) bool { return selects(r.Expr) || r.Labels["kind"] == kind }); {
		case at < 0:
			t.Errorf("the problem %s has no alert", kind)
		case !strings.Contains(entries[rules[at].entry()], "`"+kind+"`"):
			t.Errorf("the entry for %s does not name the problem %s", rules[at].Alert, kind)
		case selects(rules[at].Expr) && !selects(exported):
			t.Errorf("the metric problems does not have the kind %s", kind)
		}
	}
}

func declaredProblemKinds(t *testing.T) (kinds []string) {
	declaration := regexp.MustCompile(`ProblemKind(?: += |\()"([a-z-]+)"`)
	for _, dir := range []string{"../../core", "../../httpnode", "."} {
		files, _ := filepath.Glob(dir + "/*.go") // the pattern is valid
		for _, file := range slices.DeleteFunc(files, func(file string) bool { return strings.HasSuffix(file, "_test.go") }) {
			for _, found := range declaration.FindAllStringSubmatch(readText(t, file), -1) {
				kinds = append(kinds, found[1])
			}
		}
	}
	return kinds
}

func TestAlertRules(t *testing.T) {
	skipWithoutPromtool(t)
	for _, args := range [][]string{{"check", "rules", alertsFile}, {"test", "rules", strings.TrimSuffix(alertsFile, "yaml") + "test.yaml"}} {
		if err := promtool(t, args...); err != nil {
			t.Error(err)
		}
	}
}

// TestAlertsAreQuietUnderLoad stretches three seconds of load to half an hour. That also stretches the stalls of a busy
// test machine, so it tries several times. TestHealthySoak runs in real time.
func TestAlertsAreQuietUnderLoad(t *testing.T) {
	skipWithoutPromtool(t)
	certs := filepath.Join(t.TempDir(), "certs")
	command(t, exitOK, "certs", certs, "localhost")
	c := newClusterIn(t, t.TempDir(), 4, "SHARD_COUNT=2", "MAX_MEMORY=256MiB", "SHARD_REPLICAS=2", "REPLACE_AFTER=10m", "REGION=eu", "LEADER_REGION=eu",
		"TLS_CERT="+certs+"/tls.crt", "TLS_KEY="+certs+"/tls.key", "TLS_CA="+certs+"/ca.crt", "TLS_OPTIONAL=true")
	wantStatus(t, c.Addresses[0], exitOK)
	writers := load.For(t)
	var succeeded atomic.Int64
	for node := range c.Addresses {
		writers.Repeat(0, func(i int) error {
			key := fmt.Sprint(keysPath, i%97)
			request := [][3]string{
				{"PUT", key, `{"value":1,"ttl":1}`}, {"PUT", key + "?quorum=true", `{"value":2}`}, {"GET", key, ""}, {"DELETE", key, ""},
				{"POST", transactionsPath, fmt.Sprintf(`{"changes":[{"key":"a%d","add":1},{"key":"b%d","add":-1}]}`, i, i)},
			}[i%5]
			if r, err := c.try(node, request[0], request[1], request[2]); err == nil && r.Status/100 == 2 {
				succeeded.Add(1)
			}
			time.Sleep(2 * time.Millisecond)
			return nil
		})
	}
	poll.UntilNil(t, "three seconds without an alert", func() error {
		var scrapes []scrape
		for range 10 {
			time.Sleep(300 * time.Millisecond)
			scrapes = append(scrapes, scrapeNodes(t, c.Addresses))
		}
		if n := succeeded.Load(); n < 200 {
			return fmt.Errorf("only %d requests have succeeded", n)
		}
		return evaluateAlerts(t, scrapes)
	})
	wantStatus(t, c.Addresses[0], exitOK)
}
