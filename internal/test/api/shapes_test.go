package api_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"math"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"unicode"
	"unicode/utf8"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/httpnode"
	"github.com/sequitur-kv/sequitur/internal/kvsim"
	"github.com/sequitur-kv/sequitur/internal/kvsim/invariants"
	"github.com/sequitur-kv/sequitur/internal/recording"
	"github.com/sequitur-kv/sequitur/internal/test/api"
	"github.com/sequitur-kv/sequitur/internal/test/faultnet"
	"github.com/sequitur-kv/sequitur/internal/test/inproc"
	"github.com/sequitur-kv/sequitur/internal/test/tier"
)

// TestSimulatedClientsCoverRowShapes runs the rows against real nodes, and checks that the simulator also generates
// every shape of request that reached a machine. Add a missing shape to kvsim/invariants/variety.go.
func TestSimulatedClientsCoverRowShapes(t *testing.T) {
	tier.Long(t)
	const mix, seeds = "membership+conditions+listings+watches+variety", 100
	missing := map[string]core.Request{}
	for _, request := range playRows(t) {
		for _, shape := range shapesOf(t, &request) {
			missing[shape] = request
		}
	}
	t.Logf("the rows have %d shapes", len(missing))
	scenario, err := invariants.ScenarioNamed(mix)
	if err != nil {
		t.Fatal(err)
	}
	runner := invariants.NewRunner(scenario)
	observe := func(request *core.Request) {
		for _, shape := range shapesOf(t, request) {
			delete(missing, shape)
		}
	}
	runner.ObserveRequests(observe)
	for seed := uint64(1); seed <= seeds && len(missing) > 0; seed++ {
		runner.Run(seed)
		kvsim.ObserveMixedRequests(seed, observe)
	}
	for _, shape := range slices.Sorted(maps.Keys(missing)) {
		t.Errorf("no simulated client sends a request of this shape in %d seeds of %s and mixed: %s; a row does, with the key %.40q", seeds, mix, shape, missing[shape].Key)
	}
}

// shapesOf reduces a request to the features that a machine may distinguish. Independent features yield separate
// shapes, because no sweep would cover all their combinations.
func shapesOf(t *testing.T, r *core.Request) (shapes []string) {
	add := func(format string, args ...any) {
		shapes = append(shapes, r.Op.String()+": "+fmt.Sprintf(format, args...))
	}
	add("fields %v", fieldsOf(*r))
	add("%s", tokensShape(r.Tokens))
	add("shard %s, count %s", size(int(r.Shard), 0, shard.MaxShards), size(r.Count, 0, shard.MaxShards))
	if r.Op.AppliesToKey() {
		add("key %s", keyShape(r.Key))
		add("value of %s bytes", size(len(r.Value), 0, 1, 127, 16<<10))
		add("ttl %s", size(int(r.TTL/2), 0, math.MaxInt32/2))
		add("w %d, condition %t", r.Copies, r.If.Asked)
		add("condition %t, opposite %t, %s tags", r.If.Asked, r.If.Not, size(len(r.If.Tags), 0, 1, wire.MaxTags-1))
	}
	if r.Op != wire.OpList {
		return shapes
	}
	q, err := wire.ReadListing(r.Value)
	if err != nil {
		t.Fatal(err)
	}
	if q.Since != nil { // the number of rounds and parts of a watch varies between runs
		add("changes, waits %t, prefix %t, values %t, named %t", q.Since.Wait, q.Prefix != "", q.Values, q.Keys != nil)
		return shapes
	}
	add("range with %v", fieldsOf(q))
	add("prefix %s", keyShape(q.Prefix))
	add("after %s", keyShape(q.After))
	add("limit %s, %s keys", size(q.Limit, 1, 100), size(len(q.Keys), 0, 1))
	for _, key := range q.Keys {
		add("named key %s", keyShape(key))
	}
	return shapes
}

// fieldsOf returns the names of a struct's nonzero fields, so that a new field yields a new shape.
func fieldsOf(of any) (names []string) {
	value := reflect.ValueOf(of)
	for i := range value.NumField() {
		if f := value.Field(i); !f.IsZero() && (f.Kind() != reflect.Slice || f.Len() > 0) {
			names = append(names, value.Type().Field(i).Name)
		}
	}
	return names
}

// size describes n by the first bound that it does not exceed.
func size(n int, bounds ...int) string {
	for _, bound := range bounds {
		if n <= bound {
			return fmt.Sprint("up to ", bound)
		}
	}
	return fmt.Sprint("over ", bounds[len(bounds)-1])
}

func keyShape(key string) string {
	switch {
	case len(key) <= 1 || len(key) > 256:
		return "of " + size(len(key), 0, 1, 256) + " bytes"
	case !utf8.ValidString(key):
		return "that is no UTF-8"
	case strings.ContainsFunc(key, unicode.IsControl):
		return "with a control character"
	case utf8.RuneCountInString(key) < len(key):
		return "beyond ASCII"
	default:
		return "of ASCII"
	}
}

func tokensShape(text string) string {
	const shortest = 24 // minimum length of a token
	tokens := strings.FieldsFunc(text, func(c rune) bool { return c == ',' || unicode.IsSpace(c) })
	if slices.ContainsFunc(tokens, func(token string) bool { return len(token) < shortest }) {
		return "a text that is no token"
	}
	return fmt.Sprintf("%s tokens, spaces %t", size(len(tokens), 0, 1), strings.ContainsFunc(text, unicode.IsSpace))
}

// allowlistDialer dials only the listed addresses.
type allowlistDialer []string

func (a allowlistDialer) DialContext(ctx context.Context, network, address string) (net.Conn, error) {
	if !slices.Contains(a, address) {
		return nil, fmt.Errorf("%s is not a node of this test", address)
	}
	return new(net.Dialer).DialContext(ctx, network, address)
}

// playRows runs the rows against a six-node cluster, and returns the requests that reached the machines.
func playRows(t *testing.T) []core.Request {
	dir := t.TempDir()
	cluster := inproc.Start(t, faultnet.Loopback(t), 6, func(at inproc.Place) (*httpnode.Node, error) {
		slices.Sort(at.View)
		return httpnode.New(httpnode.Config{
			Machine:   core.Config{Address: at.Address, View: at.View, ShardCount: 2},
			Listener:  at.Port,
			Dialer:    allowlistDialer(at.View),
			Recording: httpnode.RecordingConfig{Dir: dir},
		})
	})
	addresses := slices.Sorted(slices.Values(cluster.Addresses))
	var urls []string
	for _, address := range addresses {
		urls = append(urls, "http://"+address)
	}
	transport := &http.Transport{}
	c := api.NewClient(t.Context(), transport)
	for _, story := range api.SequencesForEveryNode() {
		api.RunCases(t, c, urls[:1], api.NodeVariables(addresses, 0), story.Cases)
	}
	limits := api.SizeLimits{KeyLength: httpnode.DefaultMaxKeyLength, ValueSize: httpnode.DefaultMaxValueSize}
	api.RunCases(t, c, api.InterleaveShards(urls), nil, slices.Concat(api.JSONValueCases(limits), api.UnusualKeyCases(limits)))
	api.RunCases(t, c, urls, nil, api.BadInputCases(limits))
	transport.CloseIdleConnections()
	cluster.Stop()
	return recorded(t, dir)
}

// recorded reads the requests in all recordings of a directory.
func recorded(t *testing.T, dir string) (requests []core.Request) {
	files, _ := filepath.Glob(filepath.Join(dir, "*"))
	for _, file := range files {
		data, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		player, err := recording.NewReplayer(bytes.NewReader(data))
		for err == nil {
			if err = player.Next(); err != nil {
				break
			}
			if request := player.Input.Request; player.Input.Kind == core.InputRequest {
				request.Value = bytes.Clone(request.Value)
				requests = append(requests, request)
			}
			err = player.Step()
		}
		if !errors.Is(err, io.EOF) {
			t.Fatalf("%s: %v", file, err)
		}
	}
	if len(requests) == 0 {
		t.Fatal("no request was recorded")
	}
	return requests
}
