package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/sequitur-kv/sequitur/httpnode"
	"github.com/sequitur-kv/sequitur/internal/planapi"
)

// planTimeout limits a request for a plan. A preview waits for the other members, and a change for the voters.
const planTimeout = 30 * time.Second

// adminClient is the connection of kvnode member and kvnode shard to a cluster. It uses one node at a time, and moves
// on if that node fails or is removed.
type adminClient struct {
	nc         *nodeClient
	addresses  []string         // the node in use, and then the other endpoints and members
	unverified map[string]bool  // the endpoints that may belong to another program
	status     *httpnode.Status // the last status of the node in use
	isCutOff   bool             // that node has been removed since, and no other is usable, as through a port-forward
}

func addAdminClientFlags(command *cobra.Command) {
	const usage = "comma-separated `ADDRESSES` or URLs of nodes (default the local node)"
	addSettingFlags(command, []setting{{flag: endpointsFlag, usage: usage}})
	addClientFlags(command)
}

// connectAdminClient connects to the cluster of the endpoints, or without endpoints to that of the local node.
func connectAdminClient(ctx context.Context, settings settingSource) (*adminClient, error) {
	nc, urls, err := endpointURLs(settings)
	if err != nil {
		return nil, err
	}
	c := &adminClient{nc: nc, unverified: map[string]bool{}}
	for _, url := range urls {
		address, err := nc.parseAddress(url)
		if err != nil {
			return nil, err
		}
		c.addresses = append(c.addresses, address)
		c.unverified[address] = nc.localAddress == "" && !settings.hasFlagValue(endpointsFlag)
	}
	return c, c.refresh(ctx)
}

// refresh updates c.status from the first usable node.
func (c *adminClient) refresh(ctx context.Context) error {
	var first error
	for i := 0; i < len(c.addresses); i++ { // useNode may add addresses
		err := c.useNode(ctx, c.addresses[i])
		if err == nil {
			c.addresses = slices.Concat(c.addresses[i:], c.addresses[:i])
			return nil
		}
		first = cmp.Or(first, err)
	}
	if len(c.addresses) > 1 {
		return fmt.Errorf("%w; no other node is usable either", first)
	}
	return first
}

func (c *adminClient) useNode(ctx context.Context, address string) error {
	if c.unverified[address] {
		if err := checkBeforeSendingSecret(ctx, *c.nc, address); err != nil {
			return err
		}
		delete(c.unverified, address)
	}
	status, err := fetchNodeStatus(ctx, c.nc, address)
	switch {
	case err != nil:
		return err
	case len(status.Members) == 0:
		if c.status != nil && status.Address == c.status.Address {
			c.isCutOff = strings.Contains(status.Obstacle, "was deleted from the view")
		}
		return fmt.Errorf("%s is not a member, so name one in --endpoints (%s)", address, printableText(status.Obstacle))
	case c.status != nil && status.Cluster != c.status.Cluster:
		return fmt.Errorf("%s belongs to another cluster", address)
	}
	c.status = status
	c.isCutOff = false
	for _, m := range status.Members {
		if m.Up && m.Address != status.Address && !slices.Contains(c.addresses, m.Address) {
			c.addresses = append(c.addresses, m.Address)
		}
	}
	return nil
}

// member returns the member at address, or nil.
func (c *adminClient) member(address string) *httpnode.MemberStatus {
	for i := range c.status.Members {
		if m := &c.status.Members[i]; m.Address == address {
			return m
		}
	}
	return nil
}

// adminError is the failure of a request, with the error code of the HTTP API.
type adminError struct {
	Text string
	Code string
}

func (e *adminError) Error() string { return printableText(e.Text) }

func hasErrorCode(err error, code string) bool {
	var failure *adminError
	return errors.As(err, &failure) && failure.Code == code
}

// sendJSON sends body, unless it is nil, to the node at address, and decodes a successful response into result.
func (nc *nodeClient) sendJSON(ctx context.Context, address, method, path string, body, result any) error {
	var request []byte
	if body != nil {
		request, _ = json.Marshal(body) // numbers and strings always encode
	}
	web := nc.newHTTPClient(&http.Transport{DisableKeepAlives: true})
	response, text, err := sendRequest(ctx, web, method, nc.baseURL(address)+path, string(request), "", 16<<20)
	if err != nil {
		return &adminError{Text: address + " " + err.Error(), Code: "unknown"}
	}
	if response.StatusCode/100 == 2 && json.Unmarshal(text, result) == nil {
		return nil
	}
	var failure struct{ Error, Message, Code string }
	if json.Unmarshal(text, &failure) != nil || failure.Code == "" { // for example, from a proxy
		return &adminError{Text: fmt.Sprintf("%s returned HTTP status %d without a reason", address, response.StatusCode), Code: "unknown"}
	}
	reason, _ := explainAccessDenial(response.StatusCode, cmp.Or(failure.Error, failure.Message))
	return &adminError{Text: reason, Code: failure.Code}
}

// requestPlan sends a request whose response is a plan.
func (c *adminClient) requestPlan(ctx context.Context, method, path string, body any) (*planapi.Plan, error) {
	ctx, cancel := context.WithTimeout(ctx, planTimeout)
	defer cancel()
	plan := new(planapi.Plan)
	return plan, c.nc.sendJSON(ctx, c.addresses[0], method, path, body, plan)
}

// currentPlan returns the steps that the cluster still has to take, and refreshes c.status.
func (c *adminClient) currentPlan(ctx context.Context) (*planapi.Plan, error) {
	if err := c.refresh(ctx); err != nil {
		return nil, err
	}
	plan, err := c.requestPlan(ctx, http.MethodGet, planapi.PlanPath, nil)
	if err != nil {
		c.addresses = append(c.addresses[1:], c.addresses[0])
	}
	return plan, err
}
