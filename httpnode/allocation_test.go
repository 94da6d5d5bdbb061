package httpnode

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"runtime"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/httpnode/internal/peers"
)

// shape is an input designed to use as much memory as possible for its size.
type shape struct {
	name        string
	query, body string
	header      []string
	status      int // 0: any
	factor      int // maximum bytes allocated per byte of input
}

// sequence joins as many items as fit into size bytes with commas. The format gets the number of the item, if it has a verb.
func sequence(format string, size int) string {
	if !strings.Contains(format, "%") {
		return strings.Repeat(format+",", size/(len(format)+1)-1) + format
	}
	var text []byte
	for i := 0; len(text) < size-32; i++ {
		text = append(fmt.Appendf(text, format, i), ',')
	}
	return string(text[:len(text)-1])
}

// commonShapes are sent to every route. size must be within the route's body limit.
func commonShapes(size int) []shape {
	depth := min(maxNesting, size/6)
	level := `{` + sequence(`"%x":0`, 125) + `,"x":`
	wide := min(maxNesting, size/(len(level)+1))
	return []shape{
		{name: "numbers", body: `{"x":[` + sequence("0", size) + `]}`, factor: 2},
		{name: "names", body: `{"x":{` + sequence(`"%x":0`, size) + `}}`, factor: 4},
		{name: "escaped names", body: `{"x":{` + sequence(`"\n%x":0`, size) + `}}`, factor: 4},
		{name: "members", body: `{` + sequence(`"\n%x":0`, size) + `}`, factor: 5},
		{name: "duplicate members", body: `{` + sequence(`"w":1`, size) + `}`, factor: 2},
		{name: "long name", body: `{"nx` + strings.Repeat("-", size) + `":1}`, factor: 3},
		{name: "nested arrays", body: `{"x":` + strings.Repeat("[", maxNesting), factor: 64},
		{name: "nested objects", body: `{"x":` + strings.Repeat(`{"":`, depth), factor: 24},
		{name: "nested names", body: `{"x":` + strings.Repeat(level, wide), factor: 6},
		{name: "tokens in the body", body: `{"causal-metadata":"\t` + strings.Repeat(",", size) + `"}`, factor: 5},
		{name: "tokens in the header", header: []string{tokenHeader, strings.Repeat(",", 30_000)}, factor: 2},
		{name: "tokens in the query", query: strings.ReplaceAll(sequence("causal-metadata=a", 30_000), ",", "&"), factor: 16},
		{name: "parameters", query: strings.ReplaceAll(sequence("%x", 30_000), ",", "&"), factor: 64},
		{name: "tags", header: []string{ifMatch, sequence(`""`, 30_000)}, factor: 2},
		{name: "cookies", header: []string{"Cookie", strings.ReplaceAll(sequence("sequitur-=", 30_000), ",", ";")}, factor: 64},
	}
}

// uploadFactor applies to any body that is stored as bytes. It is not parsed, but each copy in base64 is a third larger.
const uploadFactor = 4

// routeRow is the size of the bodies that a route reads, and the shapes that only this route decodes.
type routeRow struct {
	size   int
	shapes []shape
}

// routeShapes has a row for every route.
func routeShapes(size int) map[string]routeRow {
	const small = maxAdminBody - 100
	zeros, numbers := "["+sequence("0", size)+"]", "["+sequence("%d", size)+"]"
	text := `"` + strings.Repeat("x", size) + `"`
	change := func(members string) string { return `{"changes":[{"key":"set",` + members + `}]}` }
	address := routeRow{small, []shape{{name: "address", body: `{"socket-address":"` + strings.Repeat(`\t`, small/2-20) + `"}`, status: 400, factor: 8}}}
	removal := func(addresses string) string { return `{"action":"remove-members","addresses":[` + addresses + `]}` }
	clusterChange := routeRow{small, []shape{
		{name: "too many addresses", body: removal(sequence(`"a:1"`, small)), status: 400, factor: 4},
		{name: "long addresses", body: removal(sequence(`"a%060x:1"`, small-100)), factor: 24},
	}}
	versions := make([]store.Version, size/16)
	dot := causal.Dot{Replica: 1, Seq: 1}
	for i := range versions {
		versions[i] = store.Version{Key: "k", Dot: dot, Context: causal.Pack(causal.Context{Vector: causal.Vector{dot}}), Deleted: true}
	}
	frame, _ := peers.AppendFrame(nil, &wire.Message{From: 1, To: 2, Body: &wire.State{Versions: versions}})
	upload := routeRow{small, []shape{
		{name: "bytes", body: text, factor: uploadFactor},
		{name: "bytes with an id", body: text, header: []string{idempotencyKeyHeader, "2"}, factor: 8},
	}}
	const shards = " /key-value-store-shard/"
	return map[string]routeRow{
		"GET " + keyPathPrefix + "*key":    {size: size},
		"DELETE " + keyPathPrefix + "*key": {size: size},
		"PUT " + keyPathPrefix + "*key": {size, []shape{
			{name: "value", body: `{"value":` + zeros + `}`, status: 201, factor: 3},
			{name: "spaced value", body: `{"value":[ ` + zeros + `]}`, status: 201, factor: 3},
			{name: "value with an id", body: `{"value":` + zeros + `}`, header: []string{idempotencyKeyHeader, "1"}, status: 201, factor: 6},
		}},
		"POST " + keyPathPrefix + "*key": {size, []shape{
			{name: "duplicate insertions", body: `{"insert":` + zeros + `}`, status: 201, factor: 2},
			{name: "oversized set", body: `{"insert":` + numbers + `}`, status: 409, factor: 3},
			{name: "largest plain set", query: "w=1", body: `{"insert":[` + sequence("%d", maxSetBytes) + `]}`, status: 201, factor: 48},
			{name: "largest set", body: `{"insert":[` + sequence("%d", maxSetBytes) + `]}`, status: 201, factor: 60},
			{name: "short duplicates", body: `{"insert":[` + sequence("0", maxSetBytes-2) + `]}`, status: 201, factor: 48},
			{name: "removals", body: `{"remove":` + numbers + `}`, status: 201, factor: 16},
			{name: "too many elements", body: `{"insert":` + zeros + `,"remove":` + zeros + `}`, status: 413, factor: 2},
			{name: "amount", body: `{"add":` + strings.Repeat("1", size) + `}`, status: 400, factor: 4},
			{name: "lease", body: `{"ttl":9,"lease":` + text + `}`, status: 201, factor: 10},
		}},
		"GET " + bytesPathPrefix + "*key":    {size: size},
		"DELETE " + bytesPathPrefix + "*key": {size: size},
		"PUT " + bytesPathPrefix + "*key":    upload,
		"POST " + bytesPathPrefix + "*key":   upload,
		"POST " + listingPath: {size, []shape{
			{name: "too many changes", body: `{"changes":` + zeros + `}`, status: 400, factor: 2},
			{name: "too many elements", body: change(`"insert":` + zeros + `,"remove":` + zeros), status: 413, factor: 2},
			{name: "oversized set", body: change(`"insert":` + numbers), status: 409, factor: 3},
			{name: "removals", body: change(`"remove":` + numbers), status: 200, factor: 16},
			{name: "too many tags", body: change(`"if-match":` + zeros), status: 400, factor: 2},
			{name: "condition", body: change(`"if-value": ` + zeros), status: 412, factor: 3},
			{name: "members of a change", body: change(sequence(`"%x":0`, size)), status: 400, factor: 6},
			{name: "names in a key", body: `{"changes":[{"key":{` + sequence(`"%x":0`, size) + `}}]}`, status: 400, factor: 8},
			{name: "values", body: `{"changes":[{"key":"a","value":` + text + `},{"key":"b","value":1}]}`, status: 200, factor: 8},
		}},
		"GET " + listingPath: {small, []shape{
			{name: "named keys", query: strings.ReplaceAll(sequence("key=%x", 30_000), ",", "&"), status: 200, factor: 72},
		}},
		"POST " + readPath: {size, []shape{
			{name: "too many keys", body: `{"keys":` + zeros + `}`, status: 400, factor: 2},
			{name: "short keys", body: `{"keys":[` + sequence(`"%x"`, 60_000) + `]}`, status: 200, factor: 48},
			{name: "long keys", body: `{"keys":[` + sequence(`"%0200x"`, size) + `]}`, status: 200, factor: 12},
		}},
		"POST " + watchPath: {size, []shape{ // a valid request would not end, so the last key is empty
			{name: "too many keys", body: `{"keys":` + zeros + `}`, status: 400, factor: 2},
			{name: "short keys", body: `{"keys":[` + sequence(`"%x"`, 60_000) + `,""]}`, status: 400, factor: 48},
			{name: "long keys", body: `{"keys":[` + sequence(`"%0200x"`, size) + `,""]}`, status: 400, factor: 12},
		}},
		"POST " + releasePath: {size / 2, []shape{
			{name: "too many streams", header: []string{deadlineHeader, "1"}, body: `{"streams":[` + sequence("0", size/2) + `]}`, status: 400, factor: 2},
			{name: "streams", header: []string{deadlineHeader, "1"}, body: `{"streams":[` + sequence(`{"key":"sequitur-auto-s.%022x-1.1","slot":0,"checksum":"1"}`, 50_000) + `]}`, status: 200, factor: 32},
		}},
		"GET /key-value-store-view":               {size: small},
		"PUT /key-value-store-view":               address,
		"DELETE /key-value-store-view":            address,
		"GET" + shards + "shard-ids":              {size: small},
		"GET" + shards + "node-shard-id":          {size: small},
		"GET" + shards + "shard-id-members/*id":   {size: small},
		"GET" + shards + "shard-id-key-count/*id": {size: small},
		"PUT" + shards + "add-member/*id":         address,
		"GET" + shards + "reshard":                {size: small},
		"PUT" + shards + "reshard": {small, []shape{
			{name: "count", body: `{"shard-count":[` + sequence("0", small) + `]}`, status: 400, factor: 4},
		}},
		"GET " + healthPath:  {size: small},
		"GET " + readyPath:   {size: small},
		"GET " + startupPath: {size: small},
		"GET " + statusPath:  {size: small},
		"GET " + nodesPath:   {size: small},

		"GET " + verificationPath:  {size: small},
		"POST " + verificationPath: {size: small},

		"GET /sequitur/plan":    {size: small},
		"POST /sequitur/plan":   clusterChange,
		"POST /sequitur/change": clusterChange,

		"GET " + setAsidePath:    {size: small},
		"DELETE " + setAsidePath: {size: small},

		"GET " + openAPIPath:  {size: small},
		"GET " + metricsPath:  {size: small},
		"GET " + snapshotPath: {size: small},
		"POST " + backupPath:  {size: small},
		"GET " + backupPath:   {size: small},
		"POST " + peers.Path:  {small, []shape{{name: "versions", body: string(frame), status: 204, factor: 24}}},
	}
}

// allocated serves a request, and returns its status and the bytes of heap and stack that it allocated.
func allocated(n *Node, r *http.Request) (status, size int) {
	w := &discardWriter{header: http.Header{}, status: http.StatusOK}
	var before, after runtime.MemStats
	done := make(chan struct{})
	go func() { // with a fresh stack
		defer close(done)
		runtime.ReadMemStats(&before)
		n.Handler().ServeHTTP(w, r)
		runtime.ReadMemStats(&after)
	}()
	<-done
	return w.status, int(after.TotalAlloc-before.TotalAlloc) + max(0, int(after.StackInuse)-int(before.StackInuse))
}

// skipUnderRace skips a test that counts allocated bytes if the race detector, which changes them, is on.
func skipUnderRace(t *testing.T) {
	t.Helper()
	if info, ok := debug.ReadBuildInfo(); ok && slices.Contains(info.Settings, debug.BuildSetting{Key: "-race", Value: "true"}) {
		t.Skip("the race detector changes allocations")
	}
}

// TestAllocationsOfRoutes bounds the memory that each route allocates for each byte of its worst inputs.
func TestAllocationsOfRoutes(t *testing.T) {
	skipUnderRace(t)
	const size, slack = 512 << 10, 128 << 10
	config := Config{MaxValueSize: size + 1<<10}
	// Each processor has its own pools and cache of small stacks, and a collection empties them. Refilling them at a
	// random moment would be charged to a request, so the test uses one processor, and collects only between routes.
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	defer debug.SetGCPercent(debug.SetGCPercent(-1))
	rows, common := routeShapes(size), map[int][]shape{}
	n := realNode(t, config)
	for _, route := range n.routes(n.clients) {
		name := route.method + " " + route.path
		row, ok := rows[name]
		if !ok {
			t.Errorf("%s has no row in routeShapes", name)
			continue
		}
		if common[row.size] == nil {
			common[row.size] = commonShapes(row.size)
		}
		path, _, hasKey := strings.Cut(route.path, "*")
		isUpload := path == bytesPathPrefix && (route.method == http.MethodPut || route.method == http.MethodPost)
		runtime.GC()
		allocated(n, httptest.NewRequest(route.method, path, nil)) // refills the caches
		_, base := allocated(n, httptest.NewRequest(route.method, path, nil))
		for i, s := range slices.Concat(common[row.size], row.shapes) {
			if isUpload && s.body != "" && s.header == nil {
				s.factor = uploadFactor
			}
			target := path
			if hasKey {
				target += route.method + strconv.Itoa(i)
			}
			r := httptest.NewRequest(route.method, target+"?"+s.query, strings.NewReader(s.body))
			if s.header != nil {
				r.Header.Set(s.header[0], s.header[1])
			}
			input := len(s.query) + len(s.body) + len(strings.Join(s.header, ""))
			status, got := allocated(n, r)
			if s.status != 0 && status != s.status {
				t.Errorf("%s, %s: status %d, want %d", name, s.name, status, s.status)
			}
			if got -= base; got > s.factor*input+slack {
				t.Errorf("%s, %s: %.1f bytes allocated for each of %d, want at most %d", name, s.name, float64(got)/float64(input), input, s.factor)
			} else if got > slack {
				t.Logf("%s, %s: %.1f", name, s.name, float64(got)/float64(input))
			}
		}
	}
}

// TestAllocationsOfResponses checks that small requests do not copy the large values that they read.
func TestAllocationsOfResponses(t *testing.T) {
	skipUnderRace(t)
	const size = 512 << 10
	n := realNode(t, Config{})
	for _, key := range []string{"a", "b"} {
		do(n.Handler(), "PUT", keyPathPrefix+key, `{"value":"`+strings.Repeat("x", size)+`"}`)
	}
	do(n.Handler(), "PUT", bytesPathPrefix+"file", strings.Repeat("x", size))
	for _, test := range []struct {
		method, target, body, ifMatch string
		status, copies                int // the machine encodes the values of an outcome and of a listing
	}{
		{"GET", keyPathPrefix + "a", "", "", 200, 0},
		{"GET", bytesPathPrefix + "file", "", "", 200, 0},
		{"PUT", keyPathPrefix + "a", `{"value":1}`, `"other"`, 412, 0},
		{"POST", keyPathPrefix + "a?w=1", `{"add":1}`, "", 409, 1},
		{"POST", keyPathPrefix + "a", `{"add":1}`, "", 409, 2}, // the coordinator encodes the outcome of a command again
		{"GET", listingPath + "?key=a&key=b", "", "", 200, 2},
		{"GET", listingPath + "?values=true", "", "", 200, 2},
	} {
		r := httptest.NewRequest(test.method, test.target, strings.NewReader(test.body))
		if test.ifMatch != "" {
			r.Header.Set(ifMatch, test.ifMatch)
		}
		if status, got := allocated(n, r); status != test.status || got > test.copies*size+size/2 {
			t.Errorf("%s %s: status %d and %d bytes, want %d and %d copies of %d", test.method, test.target, status, got, test.status, test.copies, size)
		}
	}
}
