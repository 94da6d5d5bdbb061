package browser

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/internal/kvsim"
)

// openLab builds the in-browser simulator and opens it from a file URL.
func openLab(t *testing.T, b *browser) {
	t.Helper()
	dir := t.TempDir()
	if out, err := exec.CommandContext(t.Context(), "go", "run", "../../../cmd/tab", "-o", dir).CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	b.open(filepath.Join(dir, "index.html"))
	t.Logf("the first run is shown %s ms after the beginning of the page", eval[string](b, "document.documentElement.dataset.ready"))
}

// text returns the visible text of an element.
func (b *browser) text(selector string) string {
	b.t.Helper()
	return eval[string](b, fmt.Sprintf("document.querySelector(%q).innerText", selector))
}

// useManualFrames replaces the page's animation clock, so that playback advances only in playUntil. In real time, the
// machine's speed would decide at which moment of the run an action happens, and whether a passing state is seen.
func (b *browser) useManualFrames() {
	b.t.Helper()
	eval[any](b, `var frameCallbacks = [], frameTime = 0;
		requestAnimationFrame = (callback) => frameCallbacks.push(callback);
		function nextFrame() {
			frameTime += 50;
			for (const callback of frameCallbacks.splice(0)) callback(frameTime);
		}`)
}

// playUntil waits for playback to start, and advances it frame by frame until a condition holds.
func (b *browser) playUntil(condition string) {
	b.t.Helper()
	b.until("player.playing")
	if !eval[bool](b, fmt.Sprintf("while (player.playing && !(%s)) nextFrame(); !!(%[1]s)", condition)) {
		b.t.Fatalf("playback ended without: %s\n%s", condition, b.errorLog())
	}
}

// showWaitingRead opens the lesson on stale reads, at the read that waits for a newer version.
func (b *browser) showWaitingRead() {
	b.t.Helper()
	b.clickOn("#next")
	b.until("document.querySelector('#story').textContent.includes('without a token: \"old\"')")
	b.clickOn("#story li:nth-child(5) button")
	b.until("document.querySelector('.speaks')")
}

// TestLab follows the lesson on stale reads without a token, using the page as a visitor would.
func TestLab(t *testing.T) {
	b := launch(t, 1440, 900)
	openLab(t, b)
	b.showWaitingRead()
	for selector, want := range map[string]string{
		"#text":                    "Try this: ",
		"#story .open":             `n2 has k0 = "old", but A has seen a newer version, so the read waits for k0 = "new"`,
		"#figures > :nth-child(1)": `k0 = "new"`,
		"#figures .client":         `k0 = "new"`, // the value that A has seen
		"#figures .speaks":         "n2",
		"#headline[role=status]":   "No violation.",
		"#caption[aria-live]":      `n2 has k0 = "new" and returns it`,
		"#figures .node.speaks b":  "n2",
	} {
		if got := b.text(selector); !strings.Contains(got, want) {
			t.Errorf("%s: %q, want %q", selector, got, want)
		}
	}
	b.settled()
	b.screenshot("lab")
	undoAt := b.center("#undo")

	// Step back to before the response: n2 has the old value again.
	for range 4 {
		b.clickOn("#earlier")
	}
	b.settled()
	if got := b.text("#figures > :nth-child(2)"); !strings.Contains(got, `k0 = "old"`) {
		t.Errorf("back in time n2 shows %q", got)
	}

	// Editing a line of the capsule changes the response; undo restores it.
	b.useManualFrames()
	eval[bool](b, `(() => { const e = document.querySelector('#capsule'); e.value = e.value.replace('B-1 n2', 'B-1 n3'); return true })()`)
	b.clickOn("#run")
	b.until(`document.querySelector('#story').textContent.includes('at n3 without a token: "new"')`)
	b.playUntil("frameTime >= 500")
	if now := b.center("#undo"); now != undoAt {
		t.Errorf("the Undo button moved from %v to %v", undoAt, now)
	}
	b.clickOn("#undo")
	b.until(`document.querySelector('#story').textContent.includes('without a token: "old"')`)

	// An action at the current moment becomes a capsule line, and the run continues from there.
	b.clickOn("#figures .node")
	b.clickOn("#request button")
	b.until(`document.querySelector('#story').textContent.includes('A reads k0 at n1')`)

	// The same holds after playback has ended. Undo reverts only the invalid edit.
	eval[bool](b, "(() => { player.play(false); player.go(player.film.length); return true })()")
	b.clickOn("#request button")
	b.until(`document.querySelector('#story').textContent.split('A reads k0 at n1').length === 3`)
	eval[bool](b, `(() => { const e = document.querySelector('#capsule'); e.value = e.value.replace('faults', 'faults\nnonsense'); return true })()`)
	b.clickOn("#run")
	b.until("document.querySelector('#headline').className === 'bad'")
	b.clickOn("#undo")
	b.until(`document.querySelector('#headline').className === '' && document.querySelector('#story').textContent.split('A reads k0 at n1').length === 3`)
	b.clickOn("#fault button")
	b.until(`document.querySelector('#capsule').value.includes(' crash n1')`)
	b.until(`past.at(-1).includes(' crash n1')`) // the edited capsule has run
	b.playUntil(`document.querySelector('.node.down')`)
	b.press("Tab") // the keyboard still works during playback
	eval[bool](b, `(() => { const e = document.querySelector('#capsule'); e.value += 'nonsense'; return true })()`)
	b.clickOn("#run")
	b.until(`document.querySelector('#headline').textContent.includes('invalid operation')`)

	if testing.Verbose() {
		b.measureLab()
	}
	if pageErrors := b.errorLog(); pageErrors != "" {
		t.Error(pageErrors)
	}
}

// TestLabDigests checks that one seed of each scenario has the same digest in the browser and natively.
func TestLabDigests(t *testing.T) {
	b := launch(t, 800, 600)
	openLab(t, b)
	for _, system := range slices.DeleteFunc(kvsim.Systems(), kvsim.IsHeavy) {
		t.Log(system.Name()) // the time of each run, with -v, and the scenario that did not finish
		result := system.Runner().Run(1)
		got := eval[string](b, fmt.Sprintf(`lab.ask({ Do: "draw", System: %q, Seed: "1" }).then((drawn) => lab.ask({ Do: "run", Capsule: drawn.capsule })).then((ran) => ran.digest)`, system.Name()))
		if want := fmt.Sprintf("%016x", result.Digest); got != want {
			t.Errorf("%s: the digest is %s in the tab, and %s here", system.Name(), got, want)
		}
	}
}

// measureLab logs how long it takes to run an edited capsule and to seek to a moment. It asserts nothing, because the
// times depend on the machine.
func (b *browser) measureLab() {
	b.t.Helper()
	b.t.Log(eval[string](b, `teach(1).then(async () => {
		const times = [], frames = [];
		for (let i = 0; i < 10; i++) {
			const begin = performance.now();
			await run(6e9);
			times.push(performance.now() - begin);
		}
		for (let i = 0; i < 300; i++) {
			const begin = performance.now();
			player.go(player.film.length * (i * 7 % 300) / 300);
			frames.push(performance.now() - begin);
		}
		const middle = (list) => list.sort((a, b) => a - b)[list.length >> 1].toFixed(1);
		return world.flights.length + " messages: a run again takes " + middle(times) + " ms, another moment " + middle(frames) + " ms";
	})`))
}
