package main

import (
	"cmp"
	"context"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"net"
	"net/http"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"github.com/sequitur-kv/sequitur/core/release"
	"github.com/sequitur-kv/sequitur/httpnode"
	"github.com/sequitur-kv/sequitur/internal/base/errno"
	"github.com/sequitur-kv/sequitur/internal/base/words"
)

// statusTimeout is how long to wait for each node to respond to a status request.
const statusTimeout = 2 * time.Second

var errNotAllReady = errors.New("not every node is ready")

func newStatusCommand(env environment) *cobra.Command {
	var asJSON bool
	command := &cobra.Command{
		Use:   "status [ADDRESS]",
		Short: "Show the status of all nodes; exit with 1 if any is not ready or reports a problem",
		Long: `status gets the list of members from the node at ADDRESS, requests the status of each member, and prints a table.
Without ADDRESS, it uses the first of --endpoints that responds, or else the local node that the environment configures.
If the variable ENDPOINTS names no node that responds, it may be meant for another program, so status tries the local
node too.

It exits with 1 if any node is down, does not respond, is not serving, or does not yet have its share of the data. It
also exits with 1 for any problem that needs a person, such as a bad link, a slow or full disk, a missing quorum, lasting
lag, replicas that differed, a wrong clock, an expiring certificate, a misspelled zone, or an upgrade that has been
incomplete for a day. Each problem has one line below the table. So has each warning, such as a placement risk, which
does not affect the exit code.

Columns:
  keys             the number of keys that the node holds
  replicas behind  the number of peers that have not confirmed all of this node's writes; 0 in an idle cluster.
                   A peer that is down counts until it returns or is deleted
  waiting          the number of requests that are waiting for their causal dependencies or for another node
  release          the node's release
  note             roles and faults; the lag, which is how long the node has lacked a write that another replica has;
                   and the progress and time left of a catch-up or restore. "leader" marks the leader of the cluster's
                   voters, which decide changes of members and shards; a "shard leader" orders its shard's commands`,
		Args: checkAtMostOneAddress,
		RunE: func(cmd *cobra.Command, args []string) error {
			report, err := findClusterStatus(cmd.Context(), settingSource{cmd, env.getenv}, args, env.stderr)
			if err != nil {
				return err
			}
			if asJSON {
				err = printJSON(env.stdout, report)
			} else {
				err = printStatus(env.stdout, report, shouldUseColor(env))
			}
			return cmp.Or(err, report.err())
		},
	}
	command.Flags().BoolVar(&asJSON, "json", false, "print JSON")
	addSettingFlags(command, []setting{fallbackEndpoints})
	addClientFlags(command)
	return command
}

// clusterStatus holds the cluster's status as reported by the first node contacted, together with the status that each
// member reports for itself.
type clusterStatus struct {
	Serving  bool         `json:"serving"`  // the whole cluster serves, and every node is ready
	Obstacle string       `json:"obstacle"` // why the first node is not serving
	Cluster  string       `json:"cluster"`
	Epoch    uint64       `json:"epoch"`
	Shards   int          `json:"shard-count"`
	Replicas int          `json:"replica-count,omitempty"`
	Volatile bool         `json:"in-memory"`
	Leader   string       `json:"leader"` // address; empty if unknown
	Voters   int          `json:"voters"`
	Nodes    []nodeStatus `json:"nodes"` // sorted by shard, then by address; nodes without a shard come last

	Reshard  httpnode.ReshardStatus `json:"reshard"`
	Problems []clusterProblem       `json:"problems"` // according to all nodes that responded

	PlacementRisks  []string `json:"placement-risks,omitempty"`
	PlacementAdvice string   `json:"placement-advice,omitempty"`
	MinRelease      string   `json:"min-release,omitempty"`       // according to the node that knows the most; see compareReleases
	UpgradeWaitsFor []string `json:"upgrade-waits-for,omitempty"` // likewise

	LastBackup time.Time `json:"last-backup,omitzero"` // the newest that any node reports
	BackupAge  int64     `json:"backup-age-seconds"`   // 0 if there is none

	client *nodeClient // has reached the first node
}

// err returns the reason why kvnode status exits with 1, or nil if the cluster is healthy.
func (s *clusterStatus) err() error {
	problems := words.Counted(len(s.Problems), "problem")
	switch {
	case !s.Serving && len(s.Problems) > 0:
		return fmt.Errorf("%w, and the cluster has %s", errNotAllReady, problems)
	case !s.Serving:
		return errNotAllReady
	case len(s.Problems) > 0:
		return errors.New("the cluster has " + problems)
	}
	return nil
}

// nodeStatus is the status of one member.
type nodeStatus struct {
	Address string           `json:"address"`
	Shard   string           `json:"shard-id"`
	State   string           `json:"state"`          // membership state, according to the first node contacted
	Up      bool             `json:"up"`             // according to the first node contacted
	Silent  uint64           `json:"silent-seconds"` // time since the first node last heard from this member
	Missing uint64           `json:"missing"`        // unconfirmed writes; the maximum over all peers
	Release string           `json:"release"`        // empty if unknown
	Zone    string           `json:"zone,omitempty"`
	Region  string           `json:"region,omitempty"`
	Host    string           `json:"physical-host,omitempty"`
	Error   string           `json:"error,omitempty"`
	Status  *httpnode.Status `json:"status"` // the member's own report; null if it did not respond

	Draining bool `json:"draining,omitempty"` // according to the first node contacted
}

// isServingAndReady reports whether the node is up, serving and ready.
func (n *nodeStatus) isServingAndReady() bool {
	return n.Up && n.Status != nil && n.Status.Serving && n.Status.Unready == ""
}

// fetchClusterStatus requests the status of the node at address, and then of every member that this node lists.
func fetchClusterStatus(ctx context.Context, nc *nodeClient, address string) (*clusterStatus, error) {
	first, err := fetchNodeStatus(ctx, nc, address)
	if err != nil {
		return nil, err
	}
	report := &clusterStatus{
		Serving:         first.Serving,
		Obstacle:        first.Obstacle,
		Cluster:         first.Cluster,
		Epoch:           first.Epoch,
		Shards:          first.Shards,
		Volatile:        first.Volatile,
		Leader:          first.Leader,
		Voters:          first.Voters,
		Reshard:         first.Reshard,
		Nodes:           make([]nodeStatus, len(first.Members)),
		PlacementRisks:  first.PlacementRisks,
		PlacementAdvice: first.PlacementAdvice,
		client:          nc,
	}
	report.Replicas = first.ReplicaCount
	var fetching sync.WaitGroup
	for i, member := range first.Members {
		node := &report.Nodes[i]
		*node = nodeStatus{
			Address: member.Address,
			Shard:   member.Shard,
			State:   member.State,
			Up:      member.Up,
			Silent:  member.Silent,
			Release: member.Release,
		}
		node.Zone, node.Region = member.Zone, member.Region
		node.Draining = member.Draining
		node.Host = member.PhysicalHost
		if member.Address == first.Address {
			node.Status = first
			continue
		}
		fetching.Go(func() {
			var err error
			if node.Status, err = fetchNodeStatus(ctx, nc, node.Address); err != nil {
				node.Error = userFacingErrorText(err)
			}
		})
	}
	fetching.Wait()
	report.aggregateNodeReports()
	return report, nil
}

// aggregateNodeReports computes the fields that depend on several nodes' reports, and sorts the nodes. The nodes need
// not agree on the membership.
func (s *clusterStatus) aggregateNodeReports() {
	missing := make(map[string]uint64)
	var newest httpnode.Status
	for i := range s.Nodes {
		if status := s.Nodes[i].Status; status != nil {
			if compareReleases(status, &newest) > 0 {
				newest = *status
			}
			if status.LastBackup.After(s.LastBackup) {
				s.LastBackup = status.LastBackup
				s.BackupAge = status.BackupAge
			}
			for _, member := range status.Members {
				missing[member.Address] = max(missing[member.Address], member.Unconfirmed)
			}
		}
	}
	s.MinRelease = newest.MinRelease
	s.UpgradeWaitsFor = newest.UpgradeWaitsFor
	for i := range s.Nodes {
		node := &s.Nodes[i]
		node.Missing = missing[node.Address]
		if node.Status != nil {
			node.Release = node.Status.Release
		}
		s.Serving = s.Serving && node.isServingAndReady()
	}
	slices.SortStableFunc(s.Nodes, func(a, b nodeStatus) int { return cmp.Compare(a.shardSortKey(), b.shardSortKey()) })
	s.Problems = append(mergeProblems(s.Nodes), slices.Concat(settingProblems(s.Nodes), upgradeProblems(s.Nodes))...)
}

// compareReleases orders reports by how much they know of an upgrade. A node of the earlier release waits for none, and
// one that has missed the upgrade reports the earlier minimum.
func compareReleases(a, b *httpnode.Status) int {
	return cmp.Or(
		cmp.Compare(release.Parse(a.MinRelease), release.Parse(b.MinRelease)),
		cmp.Compare(release.Parse(a.Release), release.Parse(b.Release)),
	)
}

// shardSortKey returns the key that sorts nodes by shard.
func (n *nodeStatus) shardSortKey() uint64 {
	id, err := strconv.ParseUint(n.Shard, 10, 32)
	if err != nil {
		return math.MaxUint64 // no shard: sort last
	}
	return id
}

func fetchNodeStatus(ctx context.Context, nc *nodeClient, address string) (*httpnode.Status, error) {
	code, text, reason, err := nc.get(ctx, address, "/sequitur/status", statusTimeout)
	status := new(httpnode.Status)
	switch {
	case err != nil:
		return nil, err
	case requiresSecret(reason):
		return nil, fmt.Errorf("%s rejected the request: %w", address, errNoSecret)
	case code/100 == 4 && code != http.StatusNotFound && reason != "":
		reason, _ = explainAccessDenial(code, reason)
		return nil, fmt.Errorf("%s rejected the request: %s", address, reason)
	case code != http.StatusOK || json.Unmarshal(text, status) != nil || status.Address == "":
		return nil, fmt.Errorf("%s returned HTTP status %d without a node status; check that it is a node of a compatible release", address, code)
	}
	return status, nil
}

// describeNetworkError describes a network error for users. elapsed is the time since the request started.
func describeNetworkError(err error, elapsed time.Duration) string {
	var name *net.DNSError
	var timeout net.Error
	var unknownCA x509.UnknownAuthorityError
	switch {
	case errors.As(err, &unknownCA):
		return "its certificate is signed by an unknown CA; specify the CA with --certs-dir DIR or --tls-ca FILE"
	case errno.Is(err, errno.ConnectionRefused):
		return "connection refused; check that the node is running"
	case errors.Is(err, context.DeadlineExceeded), errors.As(err, &timeout) && timeout.Timeout():
		return fmt.Sprintf("timed out after %.1f s", elapsed.Seconds())
	case errors.As(err, &name):
		return "unknown host " + name.Name
	case errno.Is(err, errno.HostUnreachable, errno.NetworkUnreachable):
		return "no route to host"
	case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF), errno.Is(err, errno.ConnectionReset):
		return "connection closed by the server"
	case errors.Is(err, context.Canceled):
		return "interrupted"
	}
	for cause := errors.Unwrap(err); cause != nil; cause = errors.Unwrap(err) {
		err = cause // drop the wrappers, which repeat the address and the URL
	}
	return err.Error()
}

func printJSON(w io.Writer, report any) error {
	encoder := json.NewEncoder(words.JSONEscaper{To: w})
	encoder.SetIndent("", "  ")
	return encoder.Encode(report)
}
