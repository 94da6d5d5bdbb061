package generated

import (
	"bufio"
	"encoding/json"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/client/storetest"
	"github.com/sequitur-kv/sequitur/httpnode"
	"github.com/sequitur-kv/sequitur/internal/test/api"
)

func TestCases(t *testing.T) {
	nodes := storetest.Start(t, 6, 2)
	addresses := slices.Sorted(slices.Values(nodes.Addresses()))
	var urls []string
	for _, address := range addresses {
		urls = append(urls, "http://"+address)
	}
	transport := newTransport(t)
	c := api.NewClient(t.Context(), transport)
	for _, sequence := range api.SequencesForEveryNode() {
		t.Run(sequence.Name, func(t *testing.T) { api.RunCases(t, c, urls[:1], api.NodeVariables(addresses, 0), sequence.Cases) })
	}
	limits := api.SizeLimits{KeyLength: httpnode.DefaultMaxKeyLength, ValueSize: httpnode.DefaultMaxValueSize}
	api.RunCases(t, c, api.InterleaveShards(urls), nil, slices.Concat(api.JSONValueCases(limits), api.UnusualKeyCases(limits)))
	api.RunCases(t, c, urls, nil, api.BadInputCases(limits))
	checkBytes(t, urls[0])
	checkPlans(t, c, urls[0])

	t.Logf("%d requests went through the generated client, and %d that it cannot express were sent directly", transport.generated, transport.direct)
	uncounted := slices.Concat(withoutSuccessfulCase, withRawBody)
	for _, o := range transport.operations {
		if o.ID == "watchKeys" {
			checkWatchKeys(t, urls[0])
		} else if o.succeeded == 0 && !slices.Contains(o.Tags, "node") && !slices.Contains(uncounted, o.ID) {
			t.Errorf("no %s %s succeeded through the generated client", o.method, o.path)
		}
	}
	http.DefaultClient.CloseIdleConnections()
}

// checkPlans previews a change, starts it, and gets its plan. The cluster then has a replica count, so this comes last.
func checkPlans(t *testing.T, c api.Client, url string) {
	const change = `{"action":"set-replica-count","count":3,"force":true}`
	for _, r := range []api.Response{
		c.MustSend(t, url, "POST", "/sequitur/plan", change),
		c.MustSend(t, url, "POST", "/sequitur/change", change),
		c.MustSend(t, url, "GET", "/sequitur/plan", ""),
	} {
		if shards, _ := r.Members["shards"].([]any); r.Status != http.StatusOK || len(shards) != 2 {
			t.Errorf("got %v, want a plan with two shards", r)
		}
	}
}

// withRawBody lists the operations that checkBytes calls, since their bodies have no generated types.
var withRawBody = []string{"getBytes", "putBytes", "postBytes"}

func checkBytes(t *testing.T, url string) {
	client, err := NewClientWithResponses(url)
	if err != nil {
		t.Fatal(err)
	}
	const content = "\x89PNG"
	created, err := client.PostBytesWithBodyWithResponse(t.Context(), "logo", nil, "text/plain", strings.NewReader("draft"))
	if err != nil || created.JSON201 == nil {
		t.Fatalf("postBytes returned %+v, %v", created, err)
	}
	put := &PutBytesParams{XCausalMetadata: &created.JSON201.CausalMetadata}
	replaced, err := client.PutBytesWithBodyWithResponse(t.Context(), "logo", put, "image/png", strings.NewReader(content))
	if err != nil || replaced.JSON200 == nil {
		t.Fatalf("putBytes returned %+v, %v", replaced, err)
	}
	got, err := client.GetBytesWithResponse(t.Context(), "logo", &GetBytesParams{XCausalMetadata: &replaced.JSON200.CausalMetadata})
	if err != nil || string(got.Body) != content || got.HTTPResponse.Header.Get("Content-Type") != "image/png" {
		t.Errorf("getBytes returned %+v, %v", got, err)
	}
}

// checkWatchKeys reads the first event of a stream, which has no typed result because it never ends.
func checkWatchKeys(t *testing.T, url string) {
	client, err := NewClient(url)
	if err != nil {
		t.Fatal(err)
	}
	var body WatchKeysJSONRequestBody
	if err := json.Unmarshal([]byte(`{"keys":["watched"]}`), &body); err != nil {
		t.Fatal(err)
	}
	response, err := client.WatchKeys(t.Context(), &WatchKeysParams{}, body)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	lines := bufio.NewScanner(response.Body)
	for lines.Scan() && !strings.HasPrefix(lines.Text(), "data:") {
	}
	if !strings.Contains(lines.Text(), `"all":true`) {
		t.Errorf("watchKeys returned status %d and the event %q, want a snapshot", response.StatusCode, lines.Text())
	}
}

// withoutSuccessfulCase lists the operations for which package api has only errors or HEAD requests.
var withoutSuccessfulCase = []string{"reshard", "countShardKeys"}
