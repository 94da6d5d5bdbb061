package browser

import (
	"encoding/base64"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/example/gossip"
	"github.com/sequitur-kv/sequitur/netsim/picture"
)

var shots = flag.String("shots", "", "keep screenshots in this `folder`")

const counters = 5

// gossipSteps makes the gossip example produce about ten thousand events.
const gossipSteps = 2900

// failingGossipRun runs the gossip example under faults, and treats it as a failure when n3 has counted more than
// steps. suffix is appended to the description of every message.
func failingGossipRun(t testing.TB, steps uint64, suffix string) *picture.Picture {
	t.Helper()
	names := []string{"n1", "n2", "n3", "n4", "n5"}
	faults, err := netsim.ParseSchedule(`
		at 1s for 2s partition n1,n2 | n3..n5
		at 2.5s for 800ms loss 1/3 all
		at 4s for 600ms crash n4
		at 5s for 1.5s isolate n5
		at 5.2s for 1s pause n2
		at 7s for 900ms delay 40ms n1 -> n3
		at 8.6s for 150ms crash n1
		at 9s for 400ms duplicate 1/2 all
	`, names)
	if err != nil {
		t.Fatal(err)
	}
	p := picture.New(names)
	w, err := netsim.New(netsim.Config[gossip.Counts]{
		Seed:  7,
		Names: names,
		Boot: func(boot netsim.Boot[gossip.Counts]) netsim.Node[gossip.Counts] {
			return gossip.New(boot, counters, steps, 22*netsim.Millisecond)
		},
		Network: netsim.Network{
			Latency: netsim.Range{Min: 2 * netsim.Millisecond, Max: 12 * netsim.Millisecond},
			Jitter:  3 * netsim.Millisecond,
		},
		Disk:     netsim.DiskModel{Sync: netsim.Range{Min: netsim.Millisecond, Max: 4 * netsim.Millisecond}},
		Schedule: faults,
		End:      200 * netsim.Second,
		Encode:   gossip.Encode,
		Describe: func(counts gossip.Counts) string { return fmt.Sprint("counted ", []uint64(counts), suffix) },
		Observe:  p.Observe,
		Invariant: func(w *netsim.World[gossip.Counts]) error {
			if total := w.Node(2).(*gossip.Counter).Total(); total > steps {
				return fmt.Errorf("n3 knows of %d steps; this test calls more than %d a failure", total, steps)
			}
			return nil
		},
	})
	if err != nil {
		t.Fatal(err)
	}
	var violation *netsim.Violation
	if !errors.As(w.Run(), &violation) {
		t.Fatal("the run does not fail")
	}
	p.Mark(violation.At, violation.Node, violation.Err.Error())
	return p
}

// show writes a picture to a file and opens it.
func show(t *testing.T, p interface{ WriteHTML(io.Writer, string) error }, title string) *browser {
	t.Helper()
	path := filepath.Join(t.TempDir(), "picture.html")
	file, err := os.Create(path)
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(p.WriteHTML(file, title), file.Close()); err != nil {
		t.Fatal(err)
	}
	b := launch(t, 1366, 768)
	b.open(path)
	info, err := os.Stat(path)
	if err != nil {
		t.Fatal(err)
	}
	t.Logf("%d KB, %s events, drawn %s ms after the beginning of the page", info.Size()>>10,
		eval[string](b, "String(events.length)"), eval[string](b, "document.documentElement.dataset.ready"))
	if info.Size() > 5<<20 {
		t.Errorf("the page has %d bytes", info.Size())
	}
	return b
}

// screenshot saves a screenshot if -shots is set.
func (b *browser) screenshot(name string) {
	b.t.Helper()
	if *shots == "" {
		return
	}
	var got struct{ Data string }
	b.call("Page.captureScreenshot", nil, &got)
	b.saveFile(name+".png", got.Data)
}

func (b *browser) saveFile(name, data string) {
	b.t.Helper()
	content, err := base64.StdEncoding.DecodeString(data)
	if err == nil {
		err = os.WriteFile(filepath.Join(*shots, name), content, 0o644)
	}
	if err != nil {
		b.t.Fatal(err)
	}
}

// settled waits for animations to finish. On a busy machine, an animation's last step runs in the first frame after the
// delay, and is painted in the second.
func (b *browser) settled() {
	b.t.Helper()
	eval[bool](b, "new Promise((done) => setTimeout(() => requestAnimationFrame(() => requestAnimationFrame(() => done(true))), 300))")
}

func TestPictureOfTenThousandEvents(t *testing.T) {
	b := show(t, failingGossipRun(t, gossipSteps, ""), "gossip, seed 7")
	b.settled()
	b.screenshot("failure")
	const painted = `(() => { const {data} = pen.getImageData(0, 0, canvas.width, canvas.height); let n = 0;
		for (let i = 0; i < data.length; i += 4) if (data[i] !== data[0] || data[i+1] !== data[1]) n++; return n / (data.length / 4) })()`
	if share := eval[float64](b, painted); share < 0.02 {
		t.Errorf("%.1f %% of the picture is painted", 100*share)
	}

	b.press("0")
	b.settled()
	b.screenshot("whole")
	const length = "view.until - view.from"
	all := eval[float64](b, length)
	b.press("+")
	b.click(b.center("#in"))
	b.mouse("mouseWheel", b.center("#picture"), map[string]any{"deltaX": 0, "deltaY": -100, "modifiers": 2})
	b.settled()
	if now := eval[float64](b, length); now > 0.3*all {
		t.Errorf("zoomed in thrice, %.0f %% of the time is in view", 100*now/all)
	}
	from := eval[float64](b, "view.from")
	b.mouse("mouseWheel", b.center("#picture"), map[string]any{"deltaX": 0, "deltaY": 200})
	b.settled()
	if eval[float64](b, "view.from") <= from {
		t.Error("the wheel does not move the time")
	}

	b.click(b.center("#names button"))
	if !eval[bool](b, "rows[0].hidden && rows[0].height < 20 && rows[1].height > 60") {
		t.Error("n1 is not hidden")
	}
	b.screenshot("hidden")
	b.click(b.center("#names button"))
	if eval[bool](b, "rows[0].hidden") {
		t.Error("n1 stays hidden")
	}
	b.press("i")
	if got := eval[string](b, "rows.map((row) => row.hidden ? 1 : 0).join('')"); got != "01011" {
		t.Errorf("of the nodes without a part in the failure are hidden: %s", got)
	}
	b.press("i")

	b.press("/")
	b.call("Input.insertText", map[string]any{"text": "n4 goes down"}, nil)
	b.press("Enter")
	b.settled()
	if got := eval[string](b, "found.textContent + ': ' + document.querySelector('#event h3').textContent"); got != "1 of 1: n4 goes down" {
		t.Errorf("the search finds %q", got)
	}
	b.screenshot("found")
	b.press("Escape")

	// Open a message by clicking its arrival on the node's line.
	b.press("f")
	b.settled()
	b.click(eval[point](b, `(() => { const e = steps.at(-1), r = canvas.getBoundingClientRect(); return {X: r.x + x(e.at), Y: r.y + place(e)[1]} })()`))
	b.settled()
	if got := eval[string](b, "document.querySelector('#event').textContent"); !strings.Contains(got, "Caused by") || !strings.Contains(got, "Time") {
		t.Errorf("the panel says %q", got)
	}
	b.screenshot("opened")
	if testing.Verbose() {
		b.measure()
	}
	b.press("f")
	b.settled()
	b.printed()
	if pageErrors := b.errorLog(); pageErrors != "" {
		t.Errorf("the page complains: %s", pageErrors)
	}
}

// measure logs the frame times while scrolling at several zoom levels. It asserts nothing, because the times depend
// on the machine.
func (b *browser) measure() {
	b.t.Helper()
	const scroll = `new Promise((done) => {
		const frames = []; let last = performance.now();
		show(%s);
		const frame = (now) => {
			frames.push(now - last); last = now;
			if (frames.length <= 120) { pan(3); return requestAnimationFrame(frame); }
			frames.splice(0, 5); frames.sort((a, b) => a - b);
			done("a frame takes " + frames[57].toFixed(1) + " ms, 95 of 100 take up to " + frames[109].toFixed(1) + " ms, the slowest " + frames.at(-1).toFixed(1) + " ms");
		};
		requestAnimationFrame(frame);
	})`
	for _, part := range [][2]string{{"nearly the whole run", "0, whole.until * 0.97"}, {"a tenth", "0, whole.until / 10"}, {"a hundredth", "0, whole.until / 100"}} {
		b.t.Logf("scrolling with %s in view: %s", part[0], eval[string](b, fmt.Sprintf(scroll, part[1])))
	}
}

// printed checks that the page can be printed, and is unchanged afterwards.
func (b *browser) printed() {
	b.t.Helper()
	before := eval[string](b, "canvas.width + ' ' + stage.height")
	var got struct{ Data string }
	b.call("Page.printToPDF", map[string]any{"preferCSSPageSize": true, "printBackground": false}, &got)
	b.settled()
	if after := eval[string](b, "canvas.width + ' ' + stage.height"); len(got.Data) < 20_000 || after != before {
		b.t.Errorf("%d bytes are printed, and the canvas goes from %s to %s", len(got.Data), before, after)
	}
	if *shots != "" {
		b.saveFile("printed.pdf", got.Data)
	}
}

// TestPictureInTheDark checks dark mode. It also emulates color blindness, for screenshots.
func TestPictureInTheDark(t *testing.T) {
	b := show(t, failingGossipRun(t, gossipSteps, ""), "gossip, seed 7")
	light := eval[string](b, "ink.paper")
	b.call("Emulation.setEmulatedVisionDeficiency", map[string]any{"type": "achromatopsia"}, nil)
	b.settled()
	b.screenshot("grey")
	b.call("Emulation.setEmulatedVisionDeficiency", map[string]any{"type": "none"}, nil)
	b.call("Emulation.setEmulatedMedia", map[string]any{"features": []map[string]string{{"name": "prefers-color-scheme", "value": "dark"}}}, nil)
	b.settled()
	b.screenshot("dark")
	if dark := eval[string](b, "ink.paper"); dark == light {
		t.Errorf("the paper is %s in the dark, too", dark)
	}
}

// TestMessagesRunNothing checks that message texts are escaped everywhere, and that the page's security policy would
// block injected markup anyway.
func TestMessagesRunNothing(t *testing.T) {
	const hostile = `</script><script>owned = 1</script><img src=x onerror="owned = 1"><b id=bold>`
	b := show(t, failingGossipRun(t, gossipSteps, hostile), hostile)
	b.click(b.center("#story .steps button"))
	b.press("ArrowRight")
	b.mouse("mouseMoved", b.center("#picture"), nil)
	b.settled()
	if eval[bool](b, "'owned' in globalThis || document.querySelector('#bold, img') !== null") {
		t.Error("a message became a part of the page")
	}
	if got := eval[string](b, "document.title + document.querySelector('h1').textContent"); got != hostile+hostile {
		t.Errorf("the title is %q", got)
	}
	if pageErrors := b.errorLog(); pageErrors != "" {
		t.Errorf("the page complains: %s", pageErrors)
	}
	b.until(`(() => { document.body.insertAdjacentHTML("beforeend", '<img src="data:," onerror="owned = 1"><a href="javascript:owned = 1" id="link">');
		document.getElementById("link").click(); return true })()`)
	b.settled()
	if eval[bool](b, "'owned' in globalThis") {
		t.Error("the policy of the page lets foreign code run")
	}
}
