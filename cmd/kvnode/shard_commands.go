package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/httpnode"
	"github.com/sequitur-kv/sequitur/internal/planapi"
)

func newShardCommand(env environment) *cobra.Command {
	return newCommandGroup("shard", "List the shards of a cluster, and change the number of shards or replicas",
		newTableCommand(env, "List the shards with their members, and count the replicas that are serving", shardTable),
		newReshardCommand(env), newReplicasCommand(env))
}

func shardTable(status *httpnode.Status) [][]string {
	rows := [][]string{{"shard", "serving", "members"}}
	for i := range status.Shards {
		id := strconv.Itoa(i + 1)
		serving := 0
		var members []string
		for _, m := range status.Members {
			if m.Shard != id {
				continue
			}
			if m.Up && m.State == "serving" {
				serving++
			}
			text := m.Address
			if state := describeMember(&m); state != "serving" {
				text += " (" + state + ")"
			}
			members = append(members, text)
		}
		wanted := cmp.Or(status.ReplicaCount, len(members))
		rows = append(rows, []string{id, fmt.Sprintf("%d of %d", serving, wanted), strings.Join(members, ", ")})
	}
	return rows
}

// countArgument returns a validator that stores the only argument, a number from 1 to limit, in count.
func countArgument(count *int, limit int) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) (err error) {
		text := strings.Join(args, " ")
		*count, err = strconv.Atoi(text)
		if err != nil || *count < 1 || *count > limit {
			return usagef("shard %s takes one number from 1 to %d; got %q", cmd.Name(), limit, text)
		}
		return nil
	}
}

func newReshardCommand(env environment) *cobra.Command {
	var count int
	command := &cobra.Command{
		Use:   "reshard COUNT",
		Short: "Divide the keys and the members among COUNT shards",
		Long: `reshard divides the keys evenly among COUNT shards, and spreads each shard over regions, zones and hosts.

If the cluster has a replica count, each shard gets that many members, and the others become spares. Otherwise all
members are divided among the shards, which need two each. If too few nodes are up, reshard waits for more.`,
		Args: countArgument(&count, shard.MaxShards),
	}
	return asChangeCommand(command, env, func(ctx context.Context, c *clusterChange, _ []string) error {
		if err := c.beginReshard(ctx, count); err != nil || c.dryRun {
			return err
		}
		return c.awaitSteps(ctx, func() (string, error) {
			if c.status.Shards != count {
				return "", errors.New("the reshard was rolled back or superseded; check kvnode status, and repeat the command")
			}
			return "", nil
		})
	})
}

// beginReshard prints the plan of a reshard. It starts the reshard, unless that is already in progress.
func (c *clusterChange) beginReshard(ctx context.Context, count int) error {
	plan, err := c.currentPlan(ctx)
	if err != nil {
		return err
	}
	isResharding := slices.ContainsFunc(plan.Steps, func(step planapi.Step) bool { return step.Kind == view.StepReshard })
	showsSuccess := c.status.Shards != count // otherwise a rollback would look the same
	if isResharding && len(plan.Shards) == count && showsSuccess {
		c.printPlan(plan)
		return nil
	}
	change := planapi.Change{Action: planapi.Reshard, Count: count}
	if err := c.awaitNewNodes(ctx, change); err != nil {
		return err
	}
	if _, err := c.showPlan(ctx, change); err != nil || c.dryRun {
		return err
	}
	return c.send(ctx, http.MethodPut, shardsPath+"reshard", map[string]any{"shard-count": count})
}

// locationPatience limits the wait for the location of a new member, which may have none.
const locationPatience = 5 * time.Second

// awaitNewNodes waits until enough nodes have joined for a reshard. They report their locations only afterwards, and
// the reshard needs those to spread the shards.
func (c *clusterChange) awaitNewNodes(ctx context.Context, reshard planapi.Change) error {
	if _, err := c.preview(ctx, reshard); err != nil || c.dryRun {
		return err
	}
	end := time.Now().Add(min(locationPatience, c.timeout))
	return c.await(ctx, adviceNotBegun, func() (string, error) {
		err := c.refresh(ctx)
		if address := spareWithoutLocation(c.status.Members); address != "" && time.Now().Before(end) {
			return address + " has not reported its zone or host", err
		}
		return "", err
	})
}

// spareWithoutLocation returns a spare that is up, and lacks a zone, region or host although another member has one.
func spareWithoutLocation(members []httpnode.MemberStatus) (address string) {
	for _, spare := range members {
		knowsMore := func(m httpnode.MemberStatus) bool {
			return spare.Zone+spare.Region == "" && m.Zone+m.Region != "" || spare.PhysicalHost == "" && m.PhysicalHost != ""
		}
		if spare.Up && spare.State == "unassigned" && slices.ContainsFunc(members, knowsMore) {
			return spare.Address
		}
	}
	return ""
}

func newReplicasCommand(env environment) *cobra.Command {
	change := planapi.Change{Action: planapi.SetReplicaCount}
	command := &cobra.Command{
		Use:   "replicas COUNT",
		Short: "Keep COUNT replicas of each shard",
		Long: `replicas sets the cluster's replica count, which overrides --shard-replicas. Spares then copy the shards that have fewer
replicas, and surplus replicas become spares.`,
		Args: countArgument(&change.Count, view.MaxReplicaCount),
	}
	command.Flags().BoolVar(&change.Force, "force", false, "set the count even if the cluster cannot reach it now")
	return asChangeCommand(command, env, func(ctx context.Context, c *clusterChange, _ []string) error {
		if change.Count < 3 {
			fmt.Fprintln(env.stderr, "warning: with fewer than 3 replicas, the failure of one node ends the quorum of its shard")
		}
		if change.Count == 1 {
			fmt.Fprintln(env.stderr, "warning: with 1 replica, the loss of one disk loses all keys of its shard")
		}
		plan, err := c.showPlan(ctx, change)
		if err != nil {
			return err
		}
		for i, members := range plan.Shards {
			if len(members) > change.Count {
				fmt.Fprintf(env.stderr, "warning: shard %d keeps %d replicas until more of them are available\n", i+1, len(members))
			}
		}
		if c.dryRun {
			return nil
		}
		if err := c.start(ctx, change); err != nil {
			return err
		}
		return c.awaitSteps(ctx, func() (string, error) { return describeShortShard(c.status, plan.Shards), nil })
	})
}

// describeShortShard describes the first shard that has fewer complete replicas than planned, or returns "".
func describeShortShard(status *httpnode.Status, planned [][]string) string {
	complete := map[string]int{}
	for _, m := range status.Members {
		if m.State == "serving" {
			complete[m.Shard]++
		}
	}
	for i, members := range planned {
		id := strconv.Itoa(i + 1)
		if want := min(len(members), status.ReplicaCount); complete[id] < want {
			return fmt.Sprintf("shard %s has %d of %d replicas", id, complete[id], want)
		}
	}
	return ""
}
