// Package browser tests the module's web pages in headless Chromium, without external network access. The tests
// run only with SEQUITUR_BROWSER=1, and are skipped if Chromium is not installed.
package browser

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/internal/test/poll"
)

// browser is a page in Chromium, driven by the DevTools protocol over a pair of
// pipes: messages are JSON and end with a zero byte.
type browser struct {
	t       *testing.T
	to      io.Writer
	session string
	wait    sync.WaitGroup

	mu      sync.Mutex
	last    int
	pending map[int]chan cdpMessage
	// pageErrors are the errors that the page reported.
	pageErrors []string
}

type cdpMessage struct {
	ID     int
	Method string
	Params json.RawMessage
	Result json.RawMessage
	Error  *struct{ Message string }
}

// skipUnlessRequested skips a test that needs a browser, unless SEQUITUR_BROWSER or -shots asks for such tests.
func skipUnlessRequested(t *testing.T) {
	t.Helper()
	if os.Getenv("SEQUITUR_BROWSER") != "1" && *shots == "" {
		t.Skip("make test-with WHAT=browser runs it")
	}
}

// launch starts Chromium with an empty page of the given size.
func launch(t *testing.T, width, height int, flags ...string) *browser {
	t.Helper()
	skipUnlessRequested(t)
	program := ""
	for _, name := range []string{"chromium", "chromium-browser", "google-chrome"} {
		if path, err := exec.LookPath(name); err == nil {
			program = path
			break
		}
	}
	if program == "" {
		t.Skip("no Chromium in PATH (Debian: apt-get install chromium)")
	}
	toRead, toWrite, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	fromRead, fromWrite, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	args := []string{
		"--headless", "--remote-debugging-pipe", "--user-data-dir=" + t.TempDir(), "--disable-gpu", "--no-first-run",
		"--disable-background-networking", "--disable-component-update", "--disable-sync", "--disable-dev-shm-usage",
		"--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1", "about:blank",
	}
	if os.Geteuid() == 0 {
		args = append(args, "--no-sandbox") // the sandbox does not run as root
	}
	command := exec.Command(program, append(args, flags...)...)
	command.ExtraFiles = []*os.File{toRead, fromWrite}
	// With a pipe as stderr, Wait also waits for Chromium's child processes, which could otherwise still write to the
	// profile directory while it is being removed.
	command.Stderr, command.WaitDelay = io.Discard, 10*time.Second
	if err := command.Start(); err != nil {
		t.Fatal(err)
	}
	toRead.Close()
	fromWrite.Close()
	b := &browser{t: t, to: toWrite, pending: make(map[int]chan cdpMessage)}
	b.wait.Go(func() { b.listen(fromRead) })
	t.Cleanup(func() {
		_, _ = b.send("Browser.close", nil)
		toWrite.Close()
		stuck := time.AfterFunc(10*time.Second, func() { _ = command.Process.Kill() })
		_ = command.Wait() // the exit status is irrelevant
		stuck.Stop()
		b.wait.Wait()
		fromRead.Close()
	})
	b.newTab()
	b.call("Emulation.setDeviceMetricsOverride", map[string]any{"width": width, "height": height, "deviceScaleFactor": 1, "mobile": false}, nil)
	return b
}

// newTab opens an empty tab, and returns its session. Commands go to the tab of b.session.
func (b *browser) newTab() string {
	b.t.Helper()
	b.session = ""
	var target struct{ TargetID string }
	b.call("Target.createTarget", map[string]any{"url": "about:blank"}, &target)
	var attached struct{ SessionID string }
	b.call("Target.attachToTarget", map[string]any{"targetId": target.TargetID, "flatten": true}, &attached)
	b.session = attached.SessionID
	for _, domain := range []string{"Page", "Runtime", "Log"} {
		b.call(domain+".enable", nil, nil)
	}
	return b.session
}

// open loads a page from a file, and waits until it is ready.
func (b *browser) open(path string) {
	b.t.Helper()
	b.call("Page.navigate", map[string]any{"url": "file://" + path}, nil)
	b.until("document.documentElement?.dataset.ready")
}

// listen passes responses to their callers and collects page errors.
func (b *browser) listen(from io.Reader) {
	in := bufio.NewReader(from)
	for {
		message, err := in.ReadBytes(0)
		if err != nil {
			return
		}
		var a cdpMessage
		if err := json.Unmarshal(message[:len(message)-1], &a); err != nil {
			return
		}
		b.mu.Lock()
		if waiting := b.pending[a.ID]; waiting != nil {
			delete(b.pending, a.ID)
			waiting <- a
		}
		if a.Method == "Runtime.exceptionThrown" || a.Method == "Log.entryAdded" {
			b.pageErrors = append(b.pageErrors, string(a.Params))
		}
		b.mu.Unlock()
	}
}

func (b *browser) send(method string, params map[string]any) (<-chan cdpMessage, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.last++
	message := map[string]any{"id": b.last, "method": method}
	if params != nil {
		message["params"] = params
	}
	if b.session != "" && !strings.HasPrefix(method, "Browser.") {
		message["sessionId"] = b.session
	}
	text, err := json.Marshal(message)
	if err != nil {
		return nil, err
	}
	got := make(chan cdpMessage, 1)
	b.pending[b.last] = got
	_, err = b.to.Write(append(text, 0))
	return got, err
}

// call sends a command and waits for its result. It fails the test on error.
func (b *browser) call(method string, params map[string]any, result any) {
	b.t.Helper()
	got, err := b.send(method, params)
	if err != nil {
		b.t.Fatalf("%s: %v", method, err)
	}
	select {
	case a := <-got:
		if a.Error != nil {
			b.t.Fatalf("%s: %s", method, a.Error.Message)
		}
		if result == nil {
			return
		}
		if err := json.Unmarshal(a.Result, result); err != nil {
			b.t.Fatalf("%s: %v", method, err)
		}
	case <-time.After(poll.Timeout):
		b.t.Fatalf("%s: no answer within %v", method, poll.Timeout)
	}
}

// eval evaluates a JavaScript expression in the page.
func eval[T any](b *browser, expression string) T {
	b.t.Helper()
	var got struct {
		Result           struct{ Value T }
		ExceptionDetails *struct{ Exception struct{ Description string } }
	}
	b.call("Runtime.evaluate", map[string]any{"expression": expression, "awaitPromise": true, "returnByValue": true}, &got)
	if got.ExceptionDetails != nil {
		b.t.Fatalf("%s: %s", expression, got.ExceptionDetails.Exception.Description)
	}
	return got.Result.Value
}

// errorLog returns the errors that the page has reported so far.
func (b *browser) errorLog() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return strings.Join(b.pageErrors, "\n")
}

// until waits for a condition in the page.
func (b *browser) until(condition string) {
	b.t.Helper()
	poll.Until(b.t, condition, func() bool {
		holds := eval[bool](b, "!!("+condition+")")
		if pageErrors := b.errorLog(); !holds && pageErrors != "" {
			b.t.Fatalf("while waiting for %s:\n%s", condition, pageErrors)
		}
		return holds
	})
}

// press presses and releases a key. A single character is also typed as text.
func (b *browser) press(key string) {
	b.t.Helper()
	down := map[string]any{"type": "keyDown", "key": key}
	if len([]rune(key)) == 1 {
		down["text"] = key
	}
	b.call("Input.dispatchKeyEvent", down, nil)
	b.call("Input.dispatchKeyEvent", map[string]any{"type": "keyUp", "key": key}, nil)
}

// point is a position on the page, in pixels.
type point struct{ X, Y float64 }

func (b *browser) mouse(kind string, at point, more map[string]any) {
	b.t.Helper()
	params := map[string]any{"type": kind, "x": at.X, "y": at.Y}
	for name, value := range more {
		params[name] = value
	}
	b.call("Input.dispatchMouseEvent", params, nil)
}

func (b *browser) click(at point) {
	b.t.Helper()
	b.mouse("mouseMoved", at, nil)
	button := map[string]any{"button": "left", "clickCount": 1}
	b.mouse("mousePressed", at, button)
	b.mouse("mouseReleased", at, button)
}

// clickOn clicks an element with the mouse. The page may move the element after its position has been read, so a click
// that lands elsewhere is suppressed and repeated.
func (b *browser) clickOn(selector string) {
	b.t.Helper()
	poll.UntilNil(b.t, "a click on "+selector, func() error {
		eval[any](b, fmt.Sprintf(`globalThis.clickGuard = {
			hit: false,
			handleEvent(event) {
				this.hit ||= document.querySelector(%q).contains(event.target);
				if (this.hit) return;
				event.preventDefault();
				event.stopImmediatePropagation();
			},
		};
		addEventListener("click", clickGuard, true)`, selector))
		b.click(b.center(selector))
		if eval[bool](b, `removeEventListener("click", clickGuard, true); clickGuard.hit`) {
			return nil
		}
		return fmt.Errorf("it has landed elsewhere\n%s", b.errorLog())
	})
}

// center returns the center of an element.
func (b *browser) center(selector string) point {
	b.t.Helper()
	return eval[point](b, fmt.Sprintf(`(() => { const r = document.querySelector(%q).getBoundingClientRect(); return {X: r.x + r.width / 2, Y: r.y + r.height / 2} })()`, selector))
}
