package browser

import (
	"fmt"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/client/storetest"
)

// visit opens the page of a node.
func visit(t *testing.T, b *browser, address string) {
	t.Helper()
	b.call("Page.navigate", map[string]any{"url": "http://" + address + "/"}, nil)
	b.until("document.querySelectorAll('#members tr').length > 1")
}

// fill types into a field.
func (b *browser) fill(selector, text string) {
	b.t.Helper()
	eval[bool](b, fmt.Sprintf(`(() => { const e = document.querySelector(%q); e.focus(); e.select(); return true })()`, selector))
	b.call("Input.insertText", map[string]any{"text": text}, nil)
}

// TestNodePage uses a cluster through the browser alone: it writes on one node, and reads on another with the token.
func TestNodePage(t *testing.T) {
	b := launch(t, 1280, 1100)
	nodes := storetest.Start(t, 6, 2).Nodes
	visit(t, b, nodes[0].Address)
	b.until("document.querySelector('#health').className !== 'bad'")
	if got := eval[string](b, "document.querySelector('#address').textContent + ' ' + document.querySelector('#health').textContent"); !strings.HasPrefix(got, nodes[0].Address+" serves shard ") {
		t.Errorf("the page is headed %q", got)
	}
	// A rate is shown only until the next refresh, so record every text. Rates need a sample from before the requests.
	b.until("counted")
	eval[any](b, `var shownRates = ""; new MutationObserver(() => { shownRates += $("rates").textContent }).observe($("rates"), { childList: true })`)
	const evil = `<img src=x onerror=alert(1)>`
	b.fill("#key", evil)
	b.fill("#value", evil)
	b.clickOn("button[value=PUT]")
	b.until("document.querySelector('#response').textContent.includes('Status 201')")
	b.clickOn("#listing button")
	b.until("document.querySelectorAll('#keys button').length === 1")
	if eval[bool](b, "!!document.querySelector('img')") {
		t.Error("what was stored has become a part of the page")
	}
	if command := b.text("#listed"); !strings.HasPrefix(command, "curl ") || !strings.Contains(command, "/key-value-store-keys?") {
		t.Errorf("a listing by hand is %s", command)
	}
	b.clickOn("#follow")
	b.until("document.querySelector('#followed').textContent.endsWith('Waiting for updates')")
	b.fill("#key", "greeting")
	b.fill("#value", "12345678901234567890")
	b.clickOn("button[value=PUT]")
	b.until(`document.querySelector('#followed li').textContent.endsWith('greeting is 12345678901234567890')`)
	b.clickOn("button[value=DELETE]")
	b.until("document.querySelector('#followed li').textContent.endsWith('greeting was deleted')")
	if lines := eval[int](b, "document.querySelectorAll('#followed li').length"); lines != 3 {
		t.Errorf("got %d lines for two updates, want 3: %s", lines, b.text("#followed"))
	}
	b.until("shownRates.includes('put requests per second')")
	b.settled()
	b.screenshot("node")
	token := eval[string](b, "document.querySelector('#token').value")

	visit(t, b, nodes[5].Address)
	b.fill("#token", token)
	b.fill("#key", evil)
	b.clickOn("button[value=GET]")
	b.until("document.querySelector('#response').textContent.includes('Status 200')")
	if command := eval[string](b, "document.querySelector('#response pre:last-child').textContent"); !strings.HasPrefix(command, "curl -H 'X-Causal-Metadata: "+token+"' 'http://"+nodes[5].Address) {
		t.Errorf("the command is %s", command)
	}

	nodes[0].Stop()
	b.until("document.querySelector('#members .bad')")
	b.until(fmt.Sprintf("document.querySelector('#changes').textContent.includes('%s: down')", nodes[0].Address))
	b.call("Emulation.setEmulatedMedia", map[string]any{"features": []any{map[string]any{"name": "prefers-color-scheme", "value": "dark"}}}, nil)
	b.call("Emulation.setDeviceMetricsOverride", map[string]any{"width": 390, "height": 1600, "deviceScaleFactor": 1, "mobile": true}, nil)
	if wide := eval[bool](b, "document.documentElement.scrollWidth > innerWidth"); wide {
		t.Error("the page is wider than a phone")
	}
	b.settled()
	b.screenshot("node-phone")
	if pageErrors := b.errorLog(); pageErrors != "" {
		t.Error(pageErrors)
	}
}
