package browser

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/internal/kvsim"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
	"github.com/sequitur-kv/sequitur/netsim/picture"
)

// TestPictureOpensOnTheConflict checks the first screen for a write and a deletion that are two seconds apart.
func TestPictureOpensOnTheConflict(t *testing.T) {
	text, err := os.ReadFile("../../kvsim/testdata/missed-write.capsule")
	if err != nil {
		t.Fatal(err)
	}
	capsule, err := kvsim.ParseCapsule(string(text))
	if err != nil {
		t.Fatal(err)
	}
	_, drawn := lab.DrawTimeline(&capsule)
	b := show(t, drawn, "a missed write")
	b.settled()
	b.screenshot("conflict")
	if got := b.text("#caption"); !strings.Contains(got, `puts k0 = "new"`) || !strings.Contains(got, "not found ← the violation") || strings.Contains(got, "k1") {
		t.Errorf("the caption says %q", got)
	}
	const readable = `operations.length === 2 && canvas.getBoundingClientRect().bottom <= innerHeight &&
		operations.every((o) => x(o.from) >= stage.left && x(o.until) <= stage.width && x(o.until) - x(o.from) > 50)`
	if !eval[bool](b, readable) {
		t.Error("the first screen does not show both operations at a readable size")
	}
	if !eval[bool](b, `(() => { const held = arrows.filter((a) => isShown(a) && a.at - a.sent > 1e9);
		return held.length > 0 && held.every((a) => line(a).x1 - line(a).x0 <= 60) })()`) {
		t.Error("held messages run along the lanes")
	}
	if !eval[bool](b, "[100, 400, 700].every((px) => Math.abs(x(timeAt(px)) - px) < 0.01)") {
		t.Error("timeAt is not the inverse of x")
	}
	for _, key := range []string{"0", "f"} {
		b.press(key)
		b.settled()
		if got := eval[bool](b, readable); got != (key == "f") {
			t.Errorf("after the key %s, the view is on the operations: %t", key, got)
		}
	}
	if pageErrors := b.errorLog(); pageErrors != "" {
		t.Error(pageErrors)
	}
}

func TestCaptionIsText(t *testing.T) {
	const markup = `</script><b id=bold>`
	p := failingGossipRun(t, 100, "")
	p.Highlight(picture.Operation{Client: 0, From: netsim.Millisecond, Until: 20 * netsim.Millisecond, Text: markup, Violates: true})
	b := show(t, p, "markup")
	if got := b.text("#caption"); !strings.Contains(got, markup) || eval[bool](b, "document.querySelector('#bold') !== null") {
		t.Errorf("the caption says %q", got)
	}
}

// TestLessonsFitASmallScreen checks that each lesson opens on running nodes, with its buttons in view.
func TestLessonsFitASmallScreen(t *testing.T) {
	b := launch(t, 1366, 768)
	openLab(t, b)
	for i := range eval[int](b, "about.lessons.length") {
		eval[bool](b, fmt.Sprintf("teach(%d)", i))
		if !eval[bool](b, "['run', 'play'].every((id) => $(id).getBoundingClientRect().bottom <= innerHeight)") {
			t.Errorf("lesson %d: Run or Play is below the first screen", i+1)
		}
		if !eval[bool](b, "player.at > 1e9 && [0, 1, 2, 3].every((node) => world.isUp(node, player.at))") { // spare nodes start later
			t.Errorf("lesson %d opens at %s, before the cluster has formed: %q", i+1, b.text("#time"), b.text("#figures"))
		}
	}
}
