package api

import (
	"fmt"
	"maps"
	"strconv"
	"strings"
	"testing"
)

// Case is a test case: a request and its expected response. In Path, Body, Token, Want and Returns, {name} expands to
// the value of a variable; see NodeVariables and the field Save.
type Case struct {
	Method, Path, Body string
	Token              string // causal token to send in the header, or ""
	Header             string // an extra header, "Name: value", or ""
	Status             int
	Want               string // the expected body; see Response.Check
	Returns            string // the expected token, where Want cannot express it; "" is not checked
	Revision           string // the expected header Sequitur-Revision; "" is not checked
	Retry              bool   // the response must have Retry-After
	Replayed           bool   // whether the response must have Idempotent-Replayed
	Save               string // variable for the response's token; Save+".shard" and Save+".revision" are set too
}

// Sequence is a named list of test cases that must run in order.
type Sequence struct {
	Name  string
	Cases []Case
}

// RunCases sends the test cases to the nodes in round-robin order and checks the responses. It does not modify
// variables.
func RunCases(t *testing.T, c Client, urls []string, variables map[string]string, cases []Case) {
	t.Helper()
	known := maps.Clone(variables)
	if known == nil {
		known = map[string]string{}
	}
	for i, r := range cases {
		runCase(t, c, urls[i%len(urls)], known, r)
	}
}

func runCase(t *testing.T, c Client, url string, variables map[string]string, r Case) {
	t.Helper()
	fill := newVariableExpander(variables)
	var header []string
	if r.Token != "" {
		header = []string{TokenHeader, fill(r.Token)}
	}
	if name, value, ok := strings.Cut(r.Header, ": "); ok {
		header = append(header, name, value)
	}
	a := c.MustSend(t, url, r.Method, fill(r.Path), fill(r.Body), header...)
	err := a.Check(r.Status, fill(r.Want))
	switch {
	case err != nil:
	case r.Returns != "" && a.Token() != fill(r.Returns):
		err = fmt.Errorf("the response's causal token is %q, want %q", a.Token(), fill(r.Returns))
	case r.Revision != "" && a.Revision() != fill(r.Revision):
		err = fmt.Errorf("the response's revision is %q, want %q", a.Revision(), fill(r.Revision))
	case r.Retry && a.Header.Get("Retry-After") == "":
		err = fmt.Errorf("the Retry-After header is missing")
	case r.Replayed != (a.Header.Get("Idempotent-Replayed") == "true"):
		err = fmt.Errorf("the Idempotent-Replayed header is %q, want a replayed response: %t",
			a.Header.Get("Idempotent-Replayed"), r.Replayed)
	}
	if err != nil {
		t.Errorf("%s %s%.100s %.100s %s\ngot  %v\n%v", r.Method, url, fill(r.Path), fill(r.Body), r.Header, a, err)
	}
	if r.Save != "" {
		variables[r.Save] = a.Token()
		variables[r.Save+".revision"] = a.Revision()
		variables[r.Save+".shard"], _ = a.Members["shard-id"].(string)
	}
}

// newVariableExpander returns a function that replaces variables with their values.
func newVariableExpander(variables map[string]string) func(string) string {
	var pairs []string
	for name, value := range variables {
		pairs = append(pairs, "{"+name+"}", value)
	}
	return strings.NewReplacer(pairs...).Replace
}

// NodeVariables returns the values of the placeholders in SequencesForEveryNode for node i. The cluster must have two
// shards, with the first half of the addresses in shard 1. The placeholders are {node}, the node's number counted from
// 1; {self}, its address; {shard} and {othershard}, the shard IDs; {view}, all members; {members1} and {members2}, the
// members of each shard; and {stranger}, the address of a non-member.
func NodeVariables(addresses []string, i int) map[string]string {
	half := len(addresses) / 2
	quoted := func(list []string) string { return `"` + strings.Join(list, `","`) + `"` }
	shard := 1 + i/half
	return map[string]string{
		"node": strconv.Itoa(i + 1), "self": addresses[i], "view": strings.Join(addresses, ","), "stranger": "127.9.9.9:1",
		"shard": strconv.Itoa(shard), "othershard": strconv.Itoa(3 - shard),
		"members1": quoted(addresses[:half]), "members2": quoted(addresses[half:]),
	}
}

// InterleaveShards reorders the node URLs so that each node is followed by a node of the other shard. Two consecutive
// test cases, such as a write and a read, then go to different shards.
func InterleaveShards(urls []string) []string {
	var order []string
	for i, url := range urls {
		order = append(order, url, urls[(i+len(urls)/2)%len(urls)])
	}
	return order
}
