package browser

import (
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/netsim/picture"
)

// TestDiagram tests a diagram that has every kind of element, and texts that look like markup.
func TestDiagram(t *testing.T) {
	const markup = `</script><b id="bold">`
	b := show(t, &picture.Diagram{
		Names: []string{"alice", markup, "carol"}, Summary: markup, Verdict: markup, Story: markup,
		Points: []picture.Point{
			{Line: 1, At: 3, From: 2, Until: 3, Verb: "read", Text: markup, Time: "2 s", Step: 2, Group: 1, Skipped: 7},
			{Line: 0, At: 1, Verb: "write", Text: "x = 1", Time: "1 s", Step: 1, Facts: [][2]string{{"Line", "17"}}},
			{Line: 1, At: 4, Verb: "read", Text: "y = 1", Group: 1},
			{Line: 2, At: 1, Verb: "write", Text: "y = 1", Unsure: true},
		},
		Arrows: []picture.Arrow{
			{From: 1, To: 0, Text: "is read by", Strong: true},
			{From: 0, To: 1, Text: markup, Strong: true, Dashed: true},
			{From: 3, To: 2, Text: "is read by"},
		},
	}, markup)
	b.settled()
	b.screenshot("diagram")

	// A quarter of the way along, the first arrow must have the highlight color and the plain arrow must not.
	const strongAt = `(() => { const {data} = pen.getImageData(0, 0, canvas.width, canvas.height);
		return [0, 2].map((i) => {
			const [px, py] = curveOf(diagram.arrows[i]).point(0.25).map((v) => Math.floor(v * devicePixelRatio));
			const red = 4 * (py * canvas.width + px);
			return data[red] > data[red + 1] + 100 }).join() })()`
	if got := eval[string](b, strongAt); got != "true,false" {
		t.Errorf("the arrows are strong: %s", got)
	}
	b.click(eval[point](b, `(() => { const r = canvas.getBoundingClientRect(), [px, py] = place(steps[0]);
		return {X: r.x + px, Y: r.y + py} })()`))
	b.settled()
	if got := eval[string](b, "$('event').textContent"); !strings.Contains(got, "alicewrite x = 1Line17Comes after") {
		t.Errorf("the panel says %q", got)
	}
	b.press("i")
	if got := eval[string](b, "rows.map((row) => row.hidden ? 1 : 0).join('')"); got != "001" {
		t.Errorf("of the sessions without a part in the witness are hidden: %s", got)
	}
	b.press("Escape")
	b.settled()
	if eval[bool](b, "$('bold') !== null") || eval[string](b, "$('words').textContent") != markup {
		t.Error("a text has become markup")
	}
	if pageErrors := b.errorLog(); pageErrors != "" {
		t.Errorf("the page complains: %s", pageErrors)
	}
}

// TestArrowAvoidsSteps checks that an arrow of a witness does not pass through another step, where it would seem to end.
func TestArrowAvoidsSteps(t *testing.T) {
	b := show(t, &picture.Diagram{
		Names:  []string{"alice", "bob", "carol"},
		Points: []picture.Point{{Line: 0, At: 1, Step: 1}, {Line: 1, At: 2, Step: 2}, {Line: 2, At: 3, Step: 3}},
		Arrows: []picture.Arrow{{From: 0, To: 2, Text: "is read by", Strong: true}},
	}, "three steps in a line")
	if eval[bool](b, "Math.hypot(...curveOf(diagram.arrows[0]).point(0.5).map((v, i) => v - place(steps[1])[i])) < BADGE") {
		t.Error("the arrow from step 1 to step 3 passes through step 2")
	}
}
