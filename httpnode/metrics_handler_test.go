package httpnode

import (
	"compress/gzip"
	"errors"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"reflect"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"
)

// scrapeResult is a response of /metrics, with its body decompressed.
type scrapeResult struct {
	status int
	header http.Header
	body   string
}

func scrapeHandler(t *testing.T, handler http.Handler, target string, header http.Header) scrapeResult {
	t.Helper()
	r, w := httptest.NewRequest(http.MethodGet, target, nil), httptest.NewRecorder()
	r.Header = header
	handler.ServeHTTP(w, r)
	if w.Header().Get("Content-Encoding") != "gzip" {
		return scrapeResult{w.Code, w.Header(), w.Body.String()}
	}
	reader, err := gzip.NewReader(w.Body)
	if err != nil {
		t.Fatal(err)
	}
	body, err := io.ReadAll(reader)
	if err != nil {
		t.Fatal(err)
	}
	return scrapeResult{w.Code, w.Header(), string(body)}
}

func (h metricsHandler) ServeHTTP(w http.ResponseWriter, r *http.Request) { h.serve(w, r, nil) }

func newTestRegistry() *prometheus.Registry {
	registry := prometheus.NewRegistry()
	registry.MustRegister(
		prometheus.NewGauge(prometheus.GaugeOpts{Name: "keys", Help: "Keys."}),
		prometheus.NewHistogram(prometheus.HistogramOpts{Name: "latency_seconds", Help: "Latency."}),
	)
	return registry
}

// TestMetricsHandlerMatchesPromhttp checks that scrapers get the same responses as from Prometheus's own handler.
func TestMetricsHandlerMatchesPromhttp(t *testing.T) {
	const protobuf = "application/vnd.google.protobuf;proto=io.prometheus.client.MetricFamily;encoding="
	registry := newTestRegistry()
	handler := metricsHandler{registry, slog.New(slog.DiscardHandler), make(chan struct{}, 1)}
	reference := promhttp.HandlerFor(registry, promhttp.HandlerOpts{})
	for _, target := range []string{"/metrics", "/metrics?name[]=keys", "/metrics?name[]=missing&name[]=latency_seconds"} {
		for _, accept := range []string{
			"", "*/*", "text/html", protobuf + "delimited", protobuf + "text", protobuf + "compact-text",
			"application/openmetrics-text;version=1.0.0;q=0.5,text/plain;version=0.0.4;escaping=allow-utf-8;q=0.4",
		} {
			for _, encoding := range []string{"", "*", "identity", "gzip", "br, gzip; q=0.5", "gzip;q=0", "zstd"} {
				header := http.Header{"Accept": {accept}, "Accept-Encoding": {encoding}}
				got, want := scrapeHandler(t, handler, target, header), scrapeHandler(t, reference, target, header)
				if setNoStore(want.header); !reflect.DeepEqual(got, want) {
					t.Fatalf("%s with %v:\ngot  %+v\nwant %+v", target, header, got, want)
				}
			}
		}
	}
}

func TestMetricsHandlerFailures(t *testing.T) {
	var logged strings.Builder
	broken := prometheus.NewRegistry()
	broken.MustRegister(prometheus.CollectorFunc(func(out chan<- prometheus.Metric) {
		out <- prometheus.NewInvalidMetric(prometheus.NewDesc("broken", "Broken.", nil, nil), errors.New("no data"))
	}))
	handler := metricsHandler{broken, slog.New(slog.NewTextHandler(&logged, nil)), make(chan struct{}, 1)}
	expect := func(status int, text string) {
		t.Helper()
		if got := scrapeHandler(t, handler, "/metrics", nil); got.status != status || !strings.Contains(got.body, text) {
			t.Errorf("got %+v, want %d with %q", got, status, text)
		}
	}
	expect(http.StatusInternalServerError, "no data")
	logged.Reset()
	handler.source = prometheus.Gatherers{broken, newTestRegistry()}
	if expect(http.StatusOK, "\nkeys 0\n"); !strings.Contains(logged.String(), "no data") {
		t.Errorf("the log has %q", &logged)
	}
	handler.scrapes <- struct{}{}
	expect(http.StatusServiceUnavailable, "scrapes")
}
