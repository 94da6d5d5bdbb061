package generated

import (
	"net/http"
	"slices"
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

	t.Logf("%d requests went through the generated client, and %d that it cannot express were sent directly", transport.generated, transport.direct)
	for _, o := range transport.operations {
		if o.succeeded == 0 && !slices.Contains(o.Tags, "node") && !slices.Contains(withoutSuccessfulCase, o.ID) {
			t.Errorf("no %s %s succeeded through the generated client", o.method, o.path)
		}
	}
	http.DefaultClient.CloseIdleConnections()
}

// withoutSuccessfulCase lists the operations for which package api has only errors or HEAD requests.
var withoutSuccessfulCase = []string{"reshard", "countShardKeys"}
