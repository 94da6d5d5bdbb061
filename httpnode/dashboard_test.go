package httpnode

import (
	"encoding/json"
	"os"
	"regexp"
	"strings"
	"testing"
)

// TestDashboard checks that every metric on the dashboard is documented in docs/store/reference.md.
func TestDashboard(t *testing.T) {
	text, err := os.ReadFile("../deploy/grafana-dashboard.json")
	if err != nil {
		t.Fatal(err)
	}
	if !json.Valid(text) {
		t.Fatal("the dashboard is not JSON")
	}
	spec, err := os.ReadFile("../docs/store/reference.md")
	if err != nil {
		t.Fatal(err)
	}
	shown := regexp.MustCompile(`sequitur_([a-z_]+)`).FindAllStringSubmatch(string(text), -1)
	if len(shown) < 20 {
		t.Errorf("the dashboard shows %d metrics", len(shown))
	}
	for _, match := range shown {
		if name := strings.TrimSuffix(match[1], "_bucket"); !strings.Contains(string(spec), "`"+name+"`") && !strings.Contains(string(spec), "`"+name+"{") {
			t.Errorf("docs/store/reference.md does not name %s", name)
		}
	}
}

// TestDashboardShowsOnlyNodes checks the queries of metrics that other programs export too.
func TestDashboardShowsOnlyNodes(t *testing.T) {
	text, err := os.ReadFile("../deploy/grafana-dashboard.json")
	if err != nil {
		t.Fatal(err)
	}
	queries := regexp.MustCompile(`"expr": "(.*\b(?:process|go)_.*)"`).FindAllStringSubmatch(string(text), -1)
	if len(queries) == 0 {
		t.Error("the dashboard shows no metrics of the process")
	}
	for _, query := range queries {
		if !strings.HasSuffix(query[1], " and on (job, instance) sequitur_serving") {
			t.Errorf("%s can select other processes than nodes", query[1])
		}
	}
}
