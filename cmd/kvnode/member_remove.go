package main

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/sequitur-kv/sequitur/internal/base/words"
	"github.com/sequitur-kv/sequitur/internal/planapi"
)

func newMemberRemoveCommand(env environment) *cobra.Command {
	command := &cobra.Command{
		Use:   "remove ADDRESS...",
		Short: "Remove members, unless that would cost a quorum or a copy",
		Long: `remove takes members out of the cluster. Stop their nodes only afterwards. ADDRESS can also be a member's host, or the
first label of its DNS name. When you repeat the command, omit the nodes that have left. It exits with 4 if none of the
nodes is a member.

If the cluster has a replica count, the members keep serving until spares have copied their shards. Otherwise add their
successors first, with kvnode member add --shard. A removal that would cost a quorum or a copy is refused.`,
		Args: checkMemberNames,
	}
	change := planapi.Change{Action: planapi.RemoveMembers}
	command.Flags().BoolVar(&change.Merge, "merge", false, "reshard to as many shards as the remaining members can fill")
	command.Flags().BoolVar(&change.Force, "force", false, "remove the members even if that costs a quorum or a copy, or memory is short")
	return asChangeCommand(command, env, func(ctx context.Context, c *clusterChange, names []string) (err error) {
		if change.Addresses, err = c.membersToRemove(change, names); err != nil {
			return err
		}
		if _, err := c.showPlan(ctx, change); err != nil || c.dryRun {
			return err
		}
		if err := c.refresh(ctx); err != nil { // the preview may have found that a member is down
			return err
		}
		if c.status.ReplicaCount == 0 {
			return c.removeInTurn(ctx, change)
		}
		if err := c.start(ctx, change); err != nil {
			return err
		}
		return c.awaitRemoval(ctx, change, change.Addresses)
	})
}

// membersToRemove returns the addresses for names. A name of no member may be mistyped, and the operator would then
// stop a node that is still needed. It is therefore accepted only if the removal of all others has already begun.
func (c *clusterChange) membersToRemove(change planapi.Change, names []string) ([]string, error) {
	addresses, unknown, err := resolveMembers(c.status.Members, names)
	if err != nil || len(unknown) == 0 {
		return addresses, err
	}
	text := "no member matches " + words.List(unknown)
	switch {
	case len(addresses) == 0:
		return nil, exitError{exitNotMet, fmt.Errorf("%s, so there is nothing to remove; kvnode member list shows the members", text)}
	case slices.ContainsFunc(addresses, c.isStaying):
		return nil, usagef("%s, so nothing was changed. To remove only the others, run: %s", text, removalCommand(change, addresses))
	}
	fmt.Fprintln(c.env.stderr, "warning:", text)
	return addresses, nil
}

// removalCommand returns the command line that removes addresses with the options of change.
func removalCommand(change planapi.Change, addresses []string) string {
	line := "kvnode member remove"
	for _, address := range addresses {
		line += " " + words.QuoteForShell(address)
	}
	if change.Merge {
		line += " --merge"
	}
	if change.Force {
		line += " --force"
	}
	return printableText(line)
}

// isStaying reports whether address is a member that is not being removed.
func (c *clusterChange) isStaying(address string) bool {
	m := c.member(address)
	return m != nil && !m.Draining && m.State != "leaving"
}

// removeInTurn removes members from a cluster without a replica count, which removes only one at a time, and refuses
// only the loss of committed writes. So each removal has its own preview.
func (c *clusterChange) removeInTurn(ctx context.Context, change planapi.Change) error {
	rank := func(address string) int {
		switch m := c.member(address); {
		case m != nil && !m.Up: // counts against the quorums
			return 0
		case address == c.status.Address: // may be the only node that this command can reach
			return 2
		}
		return 1
	}
	slices.SortStableFunc(change.Addresses, func(a, b string) int { return cmp.Compare(rank(a), rank(b)) })
	for {
		address := change.Addresses[0]
		change.Addresses = change.Addresses[1:]
		if err := c.removeOne(ctx, address, change.Force); err != nil {
			return fmt.Errorf("removing %s: %w", address, err)
		}
		if err := c.awaitRemoval(ctx, change, []string{address}); err != nil || len(change.Addresses) == 0 {
			return err
		}
		if _, err := c.preview(ctx, change); err != nil {
			return fmt.Errorf("removing %s: %w", words.List(change.Addresses), err)
		}
	}
}

// removeOne starts the removal of a member from a cluster without a replica count. It forces only a removal that the
// view route refuses.
func (c *clusterChange) removeOne(ctx context.Context, address string, force bool) error {
	err := c.send(ctx, http.MethodDelete, viewPath, addressBody(address))
	if force && hasErrorCode(err, "conflict") {
		return c.start(ctx, planapi.Change{Action: planapi.RemoveMembers, Addresses: []string{address}, Force: true})
	}
	return err
}

// awaitRemoval waits until the addresses are no longer members, and their replicas have been replaced.
func (c *clusterChange) awaitRemoval(ctx context.Context, change planapi.Change, addresses []string) error {
	return c.await(ctx, adviceBegun, func() (string, error) {
		plan, waiting := c.progress(ctx)
		remaining := slices.DeleteFunc(slices.Clone(addresses), func(address string) bool {
			return c.member(address) == nil || c.isCutOff && address == c.status.Address
		})
		staying := slices.IndexFunc(remaining, c.isStaying)
		switch {
		case c.isCutOff && len(remaining) == 0:
			return "", nil
		case c.isCutOff:
			return "", fmt.Errorf("%s is removed, and no other node responds. To wait for the others, run at a member: %s",
				c.status.Address, removalCommand(change, remaining))
		case plan != nil && staying >= 0 && c.status.ReplicaCount > 0:
			return "", fmt.Errorf("%s is still a member, because its removal was canceled or it has restarted. To continue, run: %s",
				remaining[staying], removalCommand(change, remaining))
		case waiting != "" || len(remaining) == 0:
			return waiting, nil
		}
		return cmp.Or(strings.Join(plan.Obstacles, "; "), "the removal of "+words.List(remaining)+" is not complete"), nil
	})
}
