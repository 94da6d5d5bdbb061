package httpnode

import (
	"net/http"
	"slices"
	"strings"
	"testing"
)

func TestMetricsHaveOneVaryLine(t *testing.T) {
	n := realNode(t, Config{})
	for _, target := range []string{metricsPath, metricsPath + "?name[]=missing"} {
		for _, encoding := range []string{"identity", "gzip"} {
			w := do(n.Handler(), http.MethodGet, target, "", "Accept-Encoding", encoding)
			sent := w.Result().Header["Vary"]
			if w.Code != http.StatusOK || !slices.Equal(sent, []string{"Accept, Accept-Encoding"}) {
				t.Errorf("%s as %s: %d with the Vary lines %q", target, encoding, w.Code, sent)
			}
		}
	}
}

func TestMetricsSelectedByName(t *testing.T) {
	w := do(realNode(t, Config{}).Handler(), http.MethodGet, metricsPath+"?name[]=sequitur_ready", "")
	if body := w.Body.String(); strings.Count(body, "# TYPE") != 1 || !strings.Contains(body, "\nsequitur_ready 1\n") {
		t.Errorf("got %d %.300s, want only sequitur_ready", w.Code, body)
	}
}
