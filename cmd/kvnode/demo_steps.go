package main

import (
	"fmt"
	"net/http"
	"strings"
	"time"
)

// URL paths of the HTTP API endpoints that the demo uses.
const (
	keysPath   = "/key-value-store/"
	viewPath   = "/key-value-store-view"
	shardsPath = "/key-value-store-shard/"
)

// runAllSteps runs all steps of the demo.
func (t *demoClient) runAllSteps(store *localCluster) {
	t.showWriteAndRead()
	t.showCausalOrder()
	t.showDeletion()
	t.showClusterLayout()
	t.showInvalidRequests()
	t.showResharding()
	t.showNodeFailure(store)
	if !t.failed {
		fmt.Fprint(t.out, "\nEvery response was as expected.\n")
	}
}

func (t *demoClient) showWriteAndRead() {
	t.printNarration("Any node accepts any key. A PUT adds a new key, or updates an existing one:")
	first := t.request(1, http.MethodPut, keysPath+"greeting", `{"value":"hello","causal-metadata":""}`)
	t.expectResponse(first, http.StatusCreated, "message", "Added successfully", "replaced", false)
	t.saveToken(first)
	again := t.requestWithToken(5, http.MethodPut, keysPath+"greeting", `{"value":{"text":"hello","times":2}}`)
	t.expectResponse(again, http.StatusOK, "message", "Updated successfully", "replaced", true)
	t.saveToken(again)

	t.printNarration("A client that sends the write's token $T reads that value, or a newer one, at every node:")
	for node := range t.addresses {
		a := t.requestWithToken(node+1, http.MethodGet, keysPath+"greeting", "")
		t.expectResponse(a, http.StatusOK, "value", map[string]any{"text": "hello", "times": 2}, "doesExist", true, "causal-metadata", t.token)
	}
}

func (t *demoClient) showCausalOrder() {
	t.printNarration("A write that sends a token causally follows the writes that the token covers. Here a reply follows its\nquestion, which is in another shard:")
	question, reply := t.findKeysInDifferentShards()
	a := t.requestWithToken(1, http.MethodPut, keysPath+question, `{"value":"tea or coffee?"}`)
	t.expectResponse(a, http.StatusCreated)
	t.saveToken(a)
	a = t.requestWithToken(4, http.MethodPut, keysPath+reply, `{"value":"tea"}`)
	t.expectResponse(a, http.StatusCreated)
	t.saveToken(a)
	t.printNarration("A client that has seen the reply also sees the question:")
	a = t.requestWithToken(6, http.MethodGet, keysPath+question, "")
	t.expectResponse(a, http.StatusOK, "value", "tea or coffee?")
	a = t.requestWithToken(3, http.MethodGet, keysPath+reply, "")
	t.expectResponse(a, http.StatusOK, "value", "tea")
}

// findKeysInDifferentShards returns two keys that belong to different shards. The requests that it uses to find them
// are not printed.
func (t *demoClient) findKeysInDifferentShards() (question, reply string) {
	home := func(key string) any {
		a, _, err := t.send(http.MethodPut, "http://"+t.addresses[0]+keysPath+key, `{"value":0}`, "")
		if err == nil {
			_, _, err = t.send(http.MethodDelete, "http://"+t.addresses[0]+keysPath+key, "", "")
		}
		if err != nil {
			t.failExpectation("a response, got %v", err)
		}
		return a.fields["shard-id"]
	}
	question = "question"
	asked := home(question)
	for i := 1; !t.failed; i++ {
		if reply = fmt.Sprintf("answer-%d", i); home(reply) != asked {
			break
		}
	}
	return question, reply
}

func (t *demoClient) showDeletion() {
	t.printNarration("A deletion is also a write. A client that has seen it never reads the old value again:")
	a := t.requestWithToken(2, http.MethodDelete, keysPath+"greeting", "")
	t.expectResponse(a, http.StatusOK, "message", "Deleted successfully", "doesExist", true)
	t.saveToken(a)
	a = t.requestWithToken(6, http.MethodGet, keysPath+"greeting", "")
	t.expectResponse(a, http.StatusNotFound, "error", "Key does not exist", "doesExist", false)
}

func (t *demoClient) showClusterLayout() {
	t.printNarration("List the nodes that are up, the shards, and their members:")
	a := t.request(1, http.MethodGet, viewPath, "")
	t.expectResponse(a, http.StatusOK, "view", strings.Join(t.addresses, ","))
	a = t.request(2, http.MethodGet, shardsPath+"shard-ids", "")
	t.expectResponse(a, http.StatusOK, "shard-ids", []string{"1", "2"})
	a = t.request(3, http.MethodGet, shardsPath+"node-shard-id", "")
	t.expectResponse(a, http.StatusOK, "shard-id", "1")
	a = t.request(4, http.MethodGet, shardsPath+"shard-id-members/2", "")
	t.expectResponse(a, http.StatusOK, "shard-id-members", t.addresses[demoNodes/demoShards:])
	count := shardsPath + "shard-id-key-count/1"
	// A replica counts only the keys that have reached it, so wait for replication.
	t.pollUntil(5, count, 10*time.Second, func(a demoResponse) bool { return a.fields["shard-id-key-count"] == 1.0 })
	a = t.request(5, http.MethodGet, count, "")
	t.expectResponse(a, http.StatusOK, "shard-id-key-count", 1)
}

func (t *demoClient) showInvalidRequests() {
	t.printNarration("An invalid request gets an error that explains the problem:")
	a := t.request(1, http.MethodPut, keysPath+"x", `{"causal-metadata":""}`)
	t.expectResponse(a, http.StatusBadRequest, "error", "Value is missing", "message", "Error in PUT")
	a = t.request(1, http.MethodGet, keysPath+"x", `{"causal-metadata":"made up"}`)
	t.expectResponse(a, http.StatusBadRequest, "message", "Error in GET")
	a = t.request(1, http.MethodPut, shardsPath+"reshard", `{"shard-count":4}`)
	t.expectResponse(a, http.StatusBadRequest, "message", "Not enough nodes to provide fault-tolerance with the given shard count!")
}

func (t *demoClient) showResharding() {
	t.printNarration("Reshard from two shards to three while the cluster runs. Nodes and keys are redistributed, and no data is lost:")
	a := t.request(2, http.MethodPut, shardsPath+"reshard", `{"shard-count":3}`)
	t.expectResponse(a, http.StatusOK, "message", "Resharding done successfully")
	a = t.request(6, http.MethodGet, shardsPath+"shard-ids", "")
	t.expectResponse(a, http.StatusOK, "shard-ids", []string{"1", "2", "3"})
	a = t.requestWithToken(5, http.MethodGet, keysPath+"question", "")
	t.expectResponse(a, http.StatusOK, "value", "tea or coffee?")
}

func (t *demoClient) showNodeFailure(store *localCluster) {
	if t.failed {
		return
	}
	const lost = 3
	t.printNarration("Node %s stops. The others detect that, and the cluster keeps serving:", t.addresses[lost-1])
	if err := store.stopNode(lost - 1); err != nil {
		t.failExpectation("node %d to stop, got %v", lost, err)
	}
	left := append(append([]string{}, t.addresses[:lost-1]...), t.addresses[lost:]...)
	view := strings.Join(left, ",")
	t.pollUntil(1, viewPath, 10*time.Second, func(a demoResponse) bool { return a.fields["view"] == view })
	a := t.request(1, http.MethodGet, viewPath, "")
	t.expectResponse(a, http.StatusOK, "view", view)
	a = t.request(4, http.MethodDelete, viewPath, `{"socket-address":"`+t.addresses[lost-1]+`"}`)
	t.expectResponse(a, http.StatusOK, "message", "Replica deleted successfully from the view")
	for _, key := range []string{"one", "two", "three", "four"} {
		a = t.requestWithToken(2, http.MethodPut, keysPath+key, `{"value":1}`)
		t.expectResponse(a, http.StatusCreated, "message", "Added successfully")
	}
}
