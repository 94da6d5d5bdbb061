package httpnode

import (
	"log/slog"
	"net/http"
	"strings"

	"github.com/julienschmidt/httprouter"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"
)

// maxScrapes limits concurrent scrapes, since each one reads all stats.
const maxScrapes = 4

// newMetricsHandler serves the metrics of a node, of its process and of the Go runtime.
func (n *Node) newMetricsHandler() httprouter.Handle {
	registry := prometheus.NewRegistry()
	registry.MustRegister(
		metricsCollector{n},
		collectors.NewGoCollector(),
		collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}),
	)
	handler := promhttp.HandlerFor(registry, promhttp.HandlerOpts{
		ErrorHandling:       promhttp.ContinueOnError,
		ErrorLog:            slog.NewLogLogger(n.logger.Handler(), slog.LevelWarn),
		MaxRequestsInFlight: maxScrapes,
	})
	return func(w http.ResponseWriter, r *http.Request, _ httprouter.Params) {
		setNoStore(w)
		joining := varyJoiningWriter{w}
		handler.ServeHTTP(joining, r)
		joining.joinVary() // an empty response has not sent its header yet
	}
}

// varyJoiningWriter joins the Vary lines that promhttp adds, because nginx before 1.23 obeys only the last.
type varyJoiningWriter struct{ http.ResponseWriter }

func (w varyJoiningWriter) Write(data []byte) (int, error) {
	w.joinVary()
	return w.ResponseWriter.Write(data)
}

func (w varyJoiningWriter) joinVary() {
	if lines := w.Header()["Vary"]; len(lines) > 1 {
		w.Header().Set("Vary", strings.Join(lines, ", "))
	}
}
