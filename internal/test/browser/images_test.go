package browser

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

// TestImages captures the screenshots in docs/images from the pages that the programs write.
func TestImages(t *testing.T) {
	if *shots == "" {
		t.Skip("make images runs it")
	}
	dir := t.TempDir()
	if out, err := exec.Command("go", "build", "-o", dir, "../../../cmd/simulate", "../../../cmd/judge").CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	// produce runs a program that must write file. The exit code is ignored, because it reports the intended violation.
	produce := func(file, program string, args ...string) {
		command := exec.Command(filepath.Join(dir, program), args...)
		command.Dir = dir
		out, _ := command.CombinedOutput()
		if _, err := os.Stat(filepath.Join(dir, file)); err != nil {
			t.Fatalf("%v: %v\n%s", command, err, out)
		}
	}

	produce("seed-2.capsule", "simulate", "run", "--seed", "2", "--linearizability")
	produce("seed-2.min.capsule", "simulate", "shrink", "seed-2.capsule")
	produce("run.html", "simulate", "explain", "--html", "run.html", "seed-2.min.capsule")
	b := launch(t, 1500, 740)
	b.open(filepath.Join(dir, "run.html"))
	b.captureElement("#plot", "failing-run.png")

	const history = "alice write photo p1\nalice write album a1\nbob read album a1\nbob read photo -\n"
	if err := os.WriteFile(filepath.Join(dir, "history.txt"), []byte(history), 0o644); err != nil {
		t.Fatal(err)
	}
	produce("witness.html", "judge", "--picture", "witness.html", "history.txt")
	b = launch(t, 1250, 520)
	b.open(filepath.Join(dir, "witness.html"))
	b.captureElement("#stage", "witness.png")

	b = launch(t, 1280, 800)
	openLab(t, b)
	b.showWaitingRead()
	b.settled()
	b.screenshot("laboratory")
}

// captureElement saves a screenshot of one element.
func (b *browser) captureElement(selector, file string) {
	b.t.Helper()
	b.settled()
	clip := eval[map[string]any](b, fmt.Sprintf("({...document.querySelector(%q).getBoundingClientRect().toJSON(), scale: 1})", selector))
	var got struct{ Data string }
	b.call("Page.captureScreenshot", map[string]any{"clip": clip}, &got)
	b.saveFile(file, got.Data)
}
