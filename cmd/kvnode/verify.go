package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/httpnode"
	"github.com/sequitur-kv/sequitur/internal/base/words"
)

const (
	verifyPollInterval     = 100 * time.Millisecond
	verifyProgressInterval = 2 * time.Second
	verifyPatience         = time.Minute     // for a node that makes no progress
	verifyShortPatience    = 2 * time.Second // if it waits only for nodes that cannot compare
)

func newVerifyCommand(env environment) *cobra.Command {
	var asJSON bool
	command := &cobra.Command{
		Use:   "verify [ADDRESS]",
		Short: "Compare the replicas of all shards, check their disks, and repair both",
		Long: `verify makes each member of the cluster at ADDRESS compare its keys with the other replicas of its shard, and waits
for the result. Without ADDRESS, it finds a node as kvnode status does: among --endpoints, or else the local one.
The cluster keeps serving. verify needs the permission to administer.

A node repairs each key that it has lost, and verify lists the last 100 of each node. It also lists the keys that a node
has repaired in the background since the last verify, which ends the problem replicas-differed.

Each of these nodes also reads the files of its data directory, and repairs the damaged ones. verify lists them in the
same way, which ends the problem disk-damaged.

Exit codes:
  0  the replicas agree, and needed no repair during this run; earlier repairs in the background do not count
  1  some replicas could not be compared, for example because a node is down or a restore is incomplete;
     or a file could not be checked or repaired
  6  replicas differed or files were damaged, and were repaired during this run`,
		Args: checkAtMostOneAddress,
		RunE: func(cmd *cobra.Command, args []string) error {
			status, err := findClusterStatus(cmd.Context(), settingSource{cmd, env.getenv}, args, env.stderr)
			if err != nil {
				return err
			}
			nodes, err := verifyCluster(cmd.Context(), status, env.stderr)
			if err != nil {
				return err
			}
			if asJSON {
				err = printJSON(env.stdout, map[string]any{"nodes": nodes})
			} else {
				_, err = io.WriteString(env.stdout, describeVerification(nodes))
			}
			return cmp.Or(err, verificationError(nodes))
		},
	}
	command.Flags().BoolVar(&asJSON, "json", false, "print JSON")
	addSettingFlags(command, []setting{fallbackEndpoints})
	addClientFlags(command)
	return command
}

// nodeVerification is the progress and the result of kvnode verify at one member.
type nodeVerification struct {
	Address  string       `json:"address"`
	Shard    string       `json:"shard-id"`
	Replicas int          `json:"compared-with"`
	Error    string       `json:"error,omitempty"` // why the comparison is incomplete
	Repaired repairedKeys `json:"repaired"`
	Earlier  repairedKeys `json:"repaired-earlier"` // in the background, since the last kvnode verify

	Disk diskVerification `json:"disk"`

	before      uint64 // the node's count of repairs at the start
	slots, left int    // summed over the replicas that are up
	progressAt  time.Time
	failed      bool // the comparison is no longer followed
	hasObstacle bool // it has reported that it cannot compare
}

func (n *nodeVerification) hasShard() bool { return n.Shard != "" }

// isOmitted reports whether n is a spare with nothing to report about its disk.
func (n *nodeVerification) isOmitted() bool {
	return !n.hasShard() && !n.Disk.hasFailed() && len(n.Disk.Repaired)+len(n.Disk.Earlier) == 0
}

// repairedKeys is a number of repairs, with the keys that the node still remembers.
type repairedKeys struct {
	Count uint64   `json:"count"`
	Keys  []string `json:"keys"` // sorted, without system keys
}

// lastRepairs returns the last count repairs of a node.
func lastRepairs(s *httpnode.VerificationStatus, count uint64) repairedKeys {
	keys := append([]string{}, s.Keys[len(s.Keys)-int(min(count, uint64(len(s.Keys)))):]...)
	slices.Sort(keys)
	return repairedKeys{count, slices.DeleteFunc(slices.Compact(keys), func(key string) bool { return key == "" })}
}

// nodesToVerify returns the members, sorted by shard.
func nodesToVerify(status *clusterStatus) (nodes []*nodeVerification, err error) {
	for _, p := range status.Problems {
		if p.Kind == core.ProblemRestoreIncomplete {
			return nil, errors.New("cannot compare the replicas during an incomplete restore: " + printableText(p.Text))
		}
	}
	for _, m := range status.Nodes {
		none := repairedKeys{Keys: []string{}}
		nodes = append(nodes, &nodeVerification{Address: m.Address, Shard: m.Shard, Repaired: none, Earlier: none})
	}
	if !slices.ContainsFunc(nodes, (*nodeVerification).hasShard) {
		return nil, errors.New("the node knows no shards: " + printableText(status.Obstacle))
	}
	return nodes, nil
}

// verifyCluster starts a comparison and a disk check at each member, and waits until none has anything left to do.
func verifyCluster(ctx context.Context, status *clusterStatus, progress io.Writer) ([]*nodeVerification, error) {
	nodes, err := nodesToVerify(status)
	if err != nil {
		return nil, err
	}
	nc := status.client
	printed := -1
	obstructed := map[string]bool{}
	client := nc.newHTTPClient(new(http.Transport))
	defer client.CloseIdleConnections()
	idleRounds := 0
	printedAt := time.Now()
	// A node's repairs make its siblings compare again, so one round of polls can miss work.
	for method := http.MethodPost; ; method = http.MethodGet {
		var polls sync.WaitGroup
		for _, n := range nodes {
			polls.Go(func() { n.poll(ctx, client, method, nc.baseURL(n.Address), obstructed) })
		}
		polls.Wait()
		slots, left := 0, 0
		for _, n := range nodes {
			slots += n.slots
			left += n.left
			obstructed[n.Address] = n.hasObstacle
		}
		idleRounds++
		if left > 0 || slices.ContainsFunc(nodes, func(n *nodeVerification) bool { return n.Disk.checking }) {
			idleRounds = 0
		} else if idleRounds == 2 {
			return slices.DeleteFunc(nodes, (*nodeVerification).isOmitted), nil
		}
		percent := 100 * (slots - left) / max(1, slots)
		if left > 0 && percent != printed && time.Since(printedAt) >= verifyProgressInterval {
			printed = percent
			printedAt = time.Now()
			fmt.Fprintf(progress, "compared %d %% of the data\n", percent)
		}
		select {
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-time.After(verifyPollInterval):
		}
	}
}

// poll updates n from the node. The method POST starts its comparison. obstructed has the nodes that cannot compare.
func (n *nodeVerification) poll(ctx context.Context, client *http.Client, method, baseURL string, obstructed map[string]bool) {
	if n.failed && !n.Disk.checking {
		return
	}
	s, err := requestVerification(ctx, client, method, baseURL)
	if err != nil {
		n.Disk.abandon("the node " + err.Error())
	} else {
		n.Disk.update(s.Disk, method == http.MethodPost)
	}
	if !n.hasShard() {
		n.failed = true // it has nothing to compare
		return
	}
	if err == nil && !n.failed {
		err = n.update(s, method == http.MethodPost, obstructed)
	}
	if err != nil {
		n.Error = err.Error()
		n.failed = true
		n.slots = 0
		n.left = 0
	}
}

func (n *nodeVerification) update(s *httpnode.VerificationStatus, isFirst bool, obstructed map[string]bool) error {
	if isFirst {
		n.before, n.Earlier = s.Repaired, lastRepairs(s, s.Unreviewed)
	}
	if s.Repaired < n.before+n.Repaired.Count {
		return errors.New("restarted during the comparison")
	}
	left, repaired := n.left, n.Repaired.Count
	n.Repaired, n.Replicas, n.slots, n.left, n.Error = lastRepairs(s, s.Repaired-n.before), len(s.Replicas), 0, 0, ""
	var pending []string
	for _, r := range s.Replicas {
		switch {
		case r.Left == 0:
			n.slots += r.Slots
		case r.Up:
			n.slots, n.left, pending = n.slots+r.Slots, n.left+r.Left, append(pending, r.Address)
		default:
			n.Error = "cannot reach " + r.Address
		}
	}
	if isFirst || n.left == 0 || n.left != left || n.Repaired.Count != repaired {
		n.progressAt = time.Now()
	}
	switch {
	case s.Obstacle != "":
		n.hasObstacle = true
		return errors.New("cannot compare: " + s.Obstacle)
	case time.Since(n.progressAt) > verifyShortPatience && !slices.ContainsFunc(pending, func(a string) bool { return !obstructed[a] }):
		return errors.New("cannot compare with " + words.List(pending))
	case time.Since(n.progressAt) > verifyPatience:
		return fmt.Errorf("has made no progress with %s for %v; see kvnode status", words.List(pending), verifyPatience)
	}
	return nil
}

// requestVerification sends one request to a node. Like sendRequest, it returns errors without a subject.
func requestVerification(ctx context.Context, client *http.Client, method, baseURL string) (*httpnode.VerificationStatus, error) {
	ctx, cancel := context.WithTimeout(ctx, 5*statusTimeout)
	defer cancel()
	response, text, err := sendRequest(ctx, client, method, baseURL+"/sequitur/verification", "", "", 16<<20)
	if err != nil {
		return nil, err
	}
	var body struct {
		httpnode.VerificationStatus
		Error string `json:"error"`
	}
	if json.Unmarshal(text, &body) != nil || response.StatusCode != http.StatusOK {
		reason, _ := explainAccessDenial(response.StatusCode, body.Error)
		return nil, fmt.Errorf("responded with %d: %s", response.StatusCode, reason)
	}
	return &body.VerificationStatus, nil
}

func describeVerification(nodes []*nodeVerification) string {
	var text strings.Builder
	for _, n := range nodes {
		if !n.hasShard() {
			fmt.Fprintf(&text, "spare: %s\n", printableText(n.Address))
			n.Disk.describe(&text)
			continue
		}
		result := "agrees with " + words.Counted(n.Replicas, "other replica")
		switch {
		case n.Error != "":
			result = n.Error
		case n.Repaired.Count > 0:
			result = "now " + result
		case n.Replicas == 0:
			result = "is the only replica"
		}
		fmt.Fprintf(&text, "%s\n", printableText(fmt.Sprintf("shard %s: %s %s", n.Shard, n.Address, result)))
		n.Earlier.describe(&text, "repaired earlier, in the background")
		n.Repaired.describe(&text, "repaired")
		n.Disk.describe(&text)
	}
	if verificationError(nodes) == nil {
		text.WriteString("all replicas agree\n")
	}
	return text.String()
}

func (r *repairedKeys) describe(text *strings.Builder, label string) {
	if r.Count == 0 {
		return
	}
	fmt.Fprintf(text, "  %s: %s\n", label, words.Counted(r.Count, "key"))
	for _, key := range r.Keys {
		fmt.Fprintf(text, "    %s\n", printableText(key))
	}
}

// verificationError returns the reason why kvnode verify does not exit with 0, or nil.
func verificationError(nodes []*nodeVerification) error {
	incomplete := 0
	repairs := uint64(0)
	var failedDisks, repairedFiles int
	for _, n := range nodes {
		repairedFiles += len(n.Disk.Repaired)
		if n.Disk.hasFailed() {
			failedDisks++
		}
		repairs += n.Repaired.Count
		if n.Error != "" {
			incomplete++
		}
	}
	switch {
	case incomplete > 0:
		return errors.New("the comparison is incomplete at " + words.Counted(incomplete, "node"))
	case failedDisks > 0:
		return errors.New("data is damaged or unchecked at " + words.Counted(failedDisks, "node"))
	case repairs > 0:
		return exitError{code: exitDiffered, cause: errors.New("the replicas differed, and agree after " + words.Counted(repairs, "repair"))}
	case repairedFiles > 0:
		return exitError{code: exitDiffered, cause: errors.New("repaired " + words.Counted(repairedFiles, "damaged file"))}
	}
	return nil
}
