package suite

import (
	_ "embed"
	"fmt"
	"html/template"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/sequitur-kv/sequitur/internal/base/words"
)

//go:embed soak.html
var soakPage string

// The dimensions of each chart in the soak test's HTML report.
const (
	chartWidth  = 1000.0
	chartHeight = 130.0
)

// chart plots one metric over time.
type chart struct {
	Name, Most string
	Lines      []template.HTMLAttr // points, per node
	Middle     template.HTMLAttr   // points of the median line
}

// axisTick is a label on the time axis.
type axisTick struct {
	X    float64
	Text string
}

// faultLabelWidth is the horizontal space that a chart needs to label a fault with its sequence number. The label is
// omitted if there is less room.
const faultLabelWidth = 24.0

// faultChartRegion is the shaded area that marks the duration of a fault in every chart.
type faultChartRegion struct {
	X, Width float64
	Number   int
	Numbered bool // there is room to show Number
	Name     string
	From     time.Duration
	Seconds  float64
	Problem  string
}

// writeCharts writes an HTML page with the metrics and the injected faults. failure is nil if the test has passed.
func (s *soakRecord) writeCharts(path string, failure error) error {
	measured := s.measured[:max(0, len(s.measured)-1)]
	if len(measured) == 0 {
		return fmt.Errorf("cannot draw charts: the soak test must run for at least %v", samplingInterval)
	}
	whole := float64(measured[len(measured)-1].at)
	x := func(at time.Duration) float64 { return float64(at) / whole * chartWidth }
	var charts []chart
	for _, f := range soakMetrics() {
		charts = append(charts, newChart(&f, measured, x))
	}
	failures := soakMetric{name: "failed calls", of: func(m *intervalMetrics) []float64 { return []float64{float64(m.failed)} }}
	charts = append(charts, newChart(&failures, measured, x))
	var bands []faultChartRegion
	room := 0.0
	for i, d := range s.faults {
		if float64(d.from) > whole {
			break // after the last sample
		}
		b := faultChartRegion{
			X: x(d.from), Width: max(1, min(x(d.to), chartWidth)-x(d.from)), Number: i + 1, Name: d.name, From: d.from.Round(time.Second),
			Seconds: (d.to - d.from).Seconds(), Problem: d.problem,
		}
		if b.Numbered = b.X >= room; b.Numbered {
			room = b.X + faultLabelWidth
		}
		bands = append(bands, b)
	}
	var ticks []axisTick
	for quarter := range 5 {
		at := time.Duration(whole) * time.Duration(quarter) / 4
		ticks = append(ticks, axisTick{x(at), at.Round(time.Second).String()})
	}
	page, err := template.New("soak").Parse(soakPage)
	if err != nil {
		return err
	}
	var b strings.Builder
	err = page.Execute(&b, map[string]any{
		"Nodes": soakNodes, "Took": time.Duration(whole).Round(time.Second), "Charts": charts, "Bands": bands, "Ticks": ticks,
		"Failure": failure, "Violations": slices.Concat(s.violations, s.failures), "Width": chartWidth, "Height": chartHeight,
	})
	if err != nil {
		return err
	}
	return os.WriteFile(path, []byte(b.String()), 0o600)
}

func newChart(metric *soakMetric, measured []intervalMetrics, x func(time.Duration) float64) chart {
	most := 0.0
	for i := range measured {
		most = max(most, slices.Max(metric.of(&measured[i])))
	}
	y := func(value float64) float64 { return chartHeight - value/max(most, 1e-9)*(chartHeight-8) }
	lines := len(metric.of(&measured[0]))
	points := make([]strings.Builder, lines+1)
	for i := range measured {
		values := metric.of(&measured[i])
		for line, value := range values {
			fmt.Fprintf(&points[line], "%.1f,%.1f ", x(measured[i].at), y(value))
		}
		fmt.Fprintf(&points[lines], "%.1f,%.1f ", x(measured[i].at), y(median(values)))
	}
	number := fmt.Sprintf("%.3g", most)
	if most >= 1000 {
		number = words.Grouped(uint64(most))
	}
	c := chart{Name: metric.name, Most: strings.TrimSpace(number + " " + metric.unit)}
	attribute := func(b *strings.Builder) template.HTMLAttr { return template.HTMLAttr(`points="` + b.String() + `"`) } //nolint:gosec // numbers
	for line := range lines {
		c.Lines = append(c.Lines, attribute(&points[line]))
	}
	c.Middle = attribute(&points[lines])
	return c
}
