package suite

import (
	"bytes"
	"fmt"
	"html"
	"math"
	"strings"

	"github.com/sequitur-kv/sequitur/internal/base/words"
)

// The edges of the plot within the picture of latency against load.
const (
	plotLeft, plotRight = 70.0, 690.0
	plotTop, plotBottom = 70.0, 360.0
)

// curveColors can be told apart with the common kinds of color blindness.
var curveColors = []string{"#0072b2", "#d55e00", "#009e73", "#cc79a7"}

// curveAxes maps requests per second to a linear axis, and milliseconds to a logarithmic one.
type curveAxes struct {
	step, highestRate float64 // step is the distance between two labels
	lowest, highest   float64 // powers of ten
}

func newCurveAxes(entrants []*ycsbEntrant) curveAxes {
	rate, a := 10.0, curveAxes{lowest: 0, highest: 1}
	for _, e := range entrants {
		for _, turn := range e.curve {
			power := math.Log10(max(turn.p99Millis(), 0.01))
			rate, a.lowest, a.highest = max(rate, turn.perSecond()), min(a.lowest, math.Floor(power)), max(a.highest, math.Ceil(power))
		}
	}
	for _, factor := range []float64{10, 5, 2, 1} {
		if step := factor * math.Pow(10, math.Floor(math.Log10(rate/10))); rate/step <= 10 {
			a.step = step
		}
	}
	a.highestRate = a.step * math.Ceil(rate/a.step)
	return a
}

func (a curveAxes) x(rate float64) float64 { return plotLeft + rate/a.highestRate*(plotRight-plotLeft) }

func (a curveAxes) y(millis float64) float64 {
	return plotBottom - (math.Log10(max(millis, 0.01))-a.lowest)/(a.highest-a.lowest)*(plotBottom-plotTop)
}

// drawCurves returns an SVG picture of the 99th percentile of each entrant's latency against its throughput.
func (c *ycsbComparison) drawCurves(w ycsbWorkload) []byte {
	var b bytes.Buffer
	text := func(x, y float64, anchor, content string) {
		fmt.Fprintf(&b, `<text x="%.0f" y="%.0f" text-anchor="%s">%s</text>`+"\n", x, y, anchor, html.EscapeString(content))
	}
	line := func(x1, y1, x2, y2 float64) {
		fmt.Fprintf(&b, `<line x1="%.0f" y1="%.0f" x2="%.0f" y2="%.0f" stroke="#ddd"/>`+"\n", x1, y1, x2, y2)
	}
	dot := func(x, y float64, color string) {
		fmt.Fprintf(&b, `<circle cx="%.1f" cy="%.1f" r="4" fill="%s"/>`+"\n", x, y, color)
	}
	fmt.Fprintln(&b, `<svg xmlns="http://www.w3.org/2000/svg" width="720" height="410" viewBox="0 0 720 410" font-family="sans-serif" font-size="13">`)
	fmt.Fprintln(&b, `<rect width="720" height="410" fill="white"/>`)
	text(plotLeft, 24, "start", fmt.Sprintf("YCSB workload %s with %s records: 99th percentile of latency", w.name, words.Grouped(uint64(c.count))))
	text((plotLeft+plotRight)/2, plotBottom+40, "middle", "requests per second")
	a := newCurveAxes(c.entrants)
	for rate := 0.0; rate <= a.highestRate; rate += a.step {
		line(a.x(rate), plotTop, a.x(rate), plotBottom)
		text(a.x(rate), plotBottom+18, "middle", words.Grouped(uint64(rate)))
	}
	for power := a.lowest; power <= a.highest; power++ {
		millis := math.Pow(10, power)
		line(plotLeft, a.y(millis), plotRight, a.y(millis))
		text(plotLeft-8, a.y(millis)+4, "end", fmt.Sprintf("%g ms", millis))
	}
	for i, e := range c.entrants {
		color, legend := curveColors[i], plotLeft+4+155*float64(i)
		dot(legend, 46, color)
		text(legend+10, 50, "start", e.title)
		var points []string
		for _, turn := range e.curve {
			x, y := a.x(turn.perSecond()), a.y(turn.p99Millis())
			dot(x, y, color)
			points = append(points, fmt.Sprintf("%.1f,%.1f", x, y))
		}
		fmt.Fprintf(&b, `<polyline points="%s" fill="none" stroke="%s" stroke-width="2"/>`+"\n", strings.Join(points, " "), color)
	}
	fmt.Fprintln(&b, "</svg>")
	return b.Bytes()
}
