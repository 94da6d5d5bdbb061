package api

// SequencesForEveryNode returns the sequences of test cases that must pass at every node of a new cluster with six
// nodes and two shards. NodeVariables returns the variables that they need.
func SequencesForEveryNode() []Sequence {
	return []Sequence{
		{"key lifecycle", keyLifecycleCases()},
		{"conditional writes", conditionalWriteCases()},
		{"revisions", revisionCases()},
		{"previous values", previousValueCases()},
		{"counters, sets, leases, idempotency keys and transactions", postAndIdempotencyCases()},
		{"listing", listingCases()},
		{"bytes", bytesCases()},
		{"view and shards", viewAndShardCases()},
		{"administration", membershipChangeCases()},
		{"peers", badPeerRequestCases()},
	}
}

func viewAndShardCases() []Case {
	get := func(path, want string) Case { return Case{Method: "GET", Path: path, Status: 200, Want: want} }
	const members = `{"message":"Members of shard ID retrieved successfully","shard-id-members":`
	cases := []Case{
		get(healthPath, healthyBody),
		get(ViewPath, `{"message":"View retrieved successfully","view":"{view}"}`),
		get(ShardsPath+"shard-ids", `{"message":"Shard IDs retrieved successfully","shard-ids":["1","2"]}`),
		get(ShardsPath+"node-shard-id", `{"message":"Shard ID of the node retrieved successfully","shard-id":"{shard}"}`),
		get(ShardsPath+"shard-id-members/1", members+`[{members1}]}`),
		get(ShardsPath+"shard-id-members/2", members+`[{members2}]}`),
		{Method: "HEAD", Path: ShardsPath + "shard-id-key-count/{shard}", Status: 200},
		{Method: "HEAD", Path: ShardsPath + "shard-id-key-count/{othershard}", Status: 200},
	}
	for _, id := range []string{"0", "3", "x", "one", "01", "1/", ""} {
		for _, question := range []string{"shard-id-members/", "shard-id-key-count/"} {
			cases = append(cases, Case{Method: "GET", Path: ShardsPath + question + id, Status: 404, Want: ErrorBody("Shard ID does not exist", "GET")})
		}
	}
	return cases
}

// membershipChangeCases returns test cases that add the address of a node that is not running to the cluster, and then
// remove it. They leave the shards unchanged.
func membershipChangeCases() []Case {
	const (
		self    = `{"socket-address":"{self}"}`
		other   = `{"socket-address":"{stranger}"}`
		unknown = "Socket address does not exist in the view"
		missing = "Socket address is missing"
		member  = ShardsPath + "add-member/"
		reshard = ShardsPath + "reshard"
	)
	no := func(method, path, body string, status int, errorText string) Case {
		return Case{Method: method, Path: path, Body: body, Status: status, Want: ErrorBody(errorText, method)}
	}
	return []Case{
		no("PUT", ViewPath, self, 404, "Socket address already exists in the view"),
		no("PUT", member+"1", other, 404, unknown),
		{Method: "PUT", Path: ViewPath, Body: other, Status: 201, Want: `{"message":"Replica added successfully to the view"}`},
		no("PUT", ViewPath, other, 404, "Socket address already exists in the view"),
		no("PUT", member+"1", other, 400, "*"),
		no("PUT", member+"3", other, 404, "Shard ID does not exist"),
		{Method: "DELETE", Path: ViewPath, Body: other, Status: 200, Want: `{"message":"Replica deleted successfully from the view"}`},
		no("PUT", ViewPath, `{}`, 400, missing),
		no("PUT", ViewPath, `{"socket-address":"x"}`, 400, "*"),
		no("PUT", ViewPath, `{"socket-address":"no port"}`, 400, "*"),
		no("DELETE", ViewPath, `{"socket-address":7}`, 400, "*"),
		no("DELETE", ViewPath, `{"socket-address":null}`, 400, "*"),
		{Method: "PUT", Path: member + "{shard}", Body: self, Status: 200, Want: `{"message":"Node added to shard successfully"}`},
		no("PUT", member+"{othershard}", self, 400, "*"),
		no("PUT", member+"3", self, 404, "Shard ID does not exist"),
		no("PUT", member+"x", self, 404, "Shard ID does not exist"),
		no("PUT", member+"1", `{"socket-address":null}`, 400, "*"),
		{Method: "PUT", Path: reshard, Body: `{"shard-count":4}`, Status: 400,
			Want: tooFewNodesBody},
		{Method: "PUT", Path: reshard, Body: `{"shard-count":1e2}`, Status: 400, Want: ErrorBody("*", "PUT")},
		{Method: "PUT", Path: reshard, Body: `{"shard-count":99999999999999999999}`, Status: 400, Want: tooFewNodesBody},
		no("PUT", reshard, `{"shard-count":0}`, 400, "*"),
		no("PUT", reshard, `{"shard-count":"2"}`, 400, "*"),
		no("PUT", reshard, `{}`, 400, "*"),
		no("PUT", reshard, ``, 400, "*"),
		{Method: "GET", Path: reshard, Status: 200, Want: `{"message":"*","phase":"idle","keys-moved":0,"keys-to-move":0}`},
	}
}

// badPeerRequestCases returns test cases with invalid requests to the endpoint that nodes use to talk to each other.
func badPeerRequestCases() []Case {
	const version = "The peer speaks version 99 of the peer protocol, this node version 1; run the same release everywhere"
	return []Case{
		{Method: "POST", Path: peerPath, Body: "nonsense", Status: 400, Want: ErrorBody("*", "POST")},
		{Method: "POST", Path: peerPath, Body: "\x00\x00\x00\x02\x63\x01", Status: 400, Want: ErrorBody(version, "POST")},
		{Method: "GET", Path: peerPath, Status: 405, Want: ErrorBody("*", "GET")},
	}
}

// BeforeBootstrapCases returns the test cases for a node that has not bootstrapped yet; errorText is the expected error
// text. Such a node still rejects requests that it can validate locally.
func BeforeBootstrapCases(errorText string) []Case {
	var cases []Case
	for _, request := range [][3]string{
		{"GET", KeysPath + "x", ""}, {"PUT", KeysPath + "x", `{"value":1}`}, {"DELETE", KeysPath + "x", ""},
		{"GET", ListingPath, ""}, {"GET", ShardsPath + "shard-ids", ""}, {"GET", ShardsPath + "shard-id-members/1", ""},
		{"PUT", ViewPath, `{"socket-address":"a:1"}`}, {"GET", ShardsPath + "reshard", ""},
	} {
		cases = append(cases, Case{
			Method: request[0], Path: request[1], Body: request[2], Status: 503, Want: ErrorBody(errorText, request[0]), Retry: true,
		})
	}
	return append(cases,
		Case{Method: "PUT", Path: KeysPath + "x", Body: `{}`, Status: 400, Want: ErrorBody("Value is missing", "PUT")},
		Case{Method: "PUT", Path: ViewPath, Body: `{}`, Status: 400, Want: ErrorBody("Socket address is missing", "PUT")},
		Case{Method: "GET", Path: healthPath, Status: 200, Want: healthyBody},
	)
}

// RemovedNodeCases returns the test cases for a node that was removed from the cluster but is still running.
func RemovedNodeCases() []Case {
	const key = KeysPath + "x"
	return []Case{
		{Method: "GET", Path: ViewPath, Status: 503, Want: ErrorBody("*", "GET")},
		{Method: "GET", Path: ShardsPath + "shard-ids", Status: 503, Want: ErrorBody("*", "GET")},
		{Method: "GET", Path: ShardsPath + "reshard", Status: 503, Want: ErrorBody("*", "GET")},
		{Method: "GET", Path: key, Status: 503, Want: ErrorBody("*", "GET")},
		{Method: "GET", Path: ListingPath, Status: 503, Want: ErrorBody("*", "GET")},
		{Method: "PUT", Path: key, Body: `{"value":"of a stranger"}`, Status: 503, Want: ErrorBody("*", "PUT")},
		{Method: "DELETE", Path: ViewPath, Body: `{"socket-address":"a:1"}`, Status: 503, Want: ErrorBody("*", "DELETE")},
		{Method: "PUT", Path: key, Body: `{}`, Status: 400, Want: ErrorBody("Value is missing", "PUT")},
		{Method: "PUT", Path: ViewPath, Body: `{}`, Status: 400, Want: ErrorBody("Socket address is missing", "PUT")},
		{Method: "GET", Path: "/readyz", Status: 503, Want: ErrorBody("*", "GET")},
		{Method: "GET", Path: healthPath, Status: 200, Want: healthyBody},
	}
}
