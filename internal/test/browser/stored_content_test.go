package browser

import (
	"testing"

	"github.com/sequitur-kv/sequitur/client"
	"github.com/sequitur-kv/sequitur/client/storetest"
)

// TestStoredContentDoesNotRun loads stored files into a document of the node's origin that has no policy of its own.
func TestStoredContentDoesNotRun(t *testing.T) {
	b := launch(t, 800, 600)
	cluster := storetest.Start(t, 1, 1)
	for key, file := range map[string]client.Bytes{
		"script": {Data: []byte(`postMessage("ran")`), ContentType: "text/javascript"},
		"image":  {Data: []byte(`<svg xmlns="http://www.w3.org/2000/svg" width="1" height="1"/>`), ContentType: "image/svg+xml"},
		"page":   {Data: []byte(`<p>stored`), ContentType: "text/html"},
	} {
		if err := cluster.Client().Put(t.Context(), key, file); err != nil {
			t.Fatal(err)
		}
	}
	origin := "http://" + cluster.Addresses()[0]
	b.call("Page.setDownloadBehavior", map[string]any{"behavior": "deny"}, nil)
	b.call("Log.disable", nil, nil) // the rejected requests are expected
	b.call("Page.navigate", map[string]any{"url": origin + "/healthz"}, nil)
	b.until("location.pathname === '/healthz' && document.readyState === 'complete'")
	eval[any](b, `
		var outcomes = [];
		var add = (tag, key) =>
			document.body.appendChild(Object.assign(document.createElement(tag), { src: "/key-value-store-bytes/" + key }));
		[add("img", "image"), add("script", "script"), new Worker("/key-value-store-bytes/script")].forEach((target, i) => {
			target.onload = target.onmessage = target.onerror = event => { outcomes[i] = event.type };
		})`)
	b.until("outcomes.filter(Boolean).length === 3")
	if got := eval[string](b, "outcomes.join()"); got != "load,error,error" {
		t.Errorf("the image, the script and the worker end with %s, want load,error,error", got)
	}
	for _, key := range []string{"page", "image"} {
		var navigation struct{ ErrorText string }
		b.call("Page.navigate", map[string]any{"url": origin + "/key-value-store-bytes/" + key}, &navigation)
		if navigation.ErrorText != "net::ERR_ABORTED" {
			t.Errorf("opening the %s ends with %q, want a download", key, navigation.ErrorText)
		}
	}
}
