package main

import (
	"context"
	"fmt"
	"net/http"
	"slices"

	"github.com/spf13/cobra"

	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/internal/planapi"
)

func newMemberAddCommand(env environment) *cobra.Command {
	command := &cobra.Command{
		Use:   "add ADDRESS...",
		Short: "Add members, assign them to a shard, or cancel their removal",
		Long: `add makes the nodes members, and waits until they are up. A new node also joins by itself, but a removed node that is
still running needs this command. If a member is draining, add cancels its removal.

With --shard, the nodes then copy that shard. If it exceeds the replica count, the replicas that it needs least become
spares. For a node that has joined or is about to, ADDRESS can be its host or the first label of its DNS name.`,
		Args: checkMemberNames,
	}
	home := command.Flags().String("shard", "", "assign the nodes to the shard with this `ID` (default: add them as spares)")
	return asChangeCommand(command, env, func(ctx context.Context, c *clusterChange, names []string) error {
		id, ok := shard.ParseID(*home)
		if command.Flags().Changed("shard") && (!ok || int64(id) > int64(c.status.Shards)) {
			return usagef("--shard must be a number from 1 to %d, got %q", c.status.Shards, *home)
		}
		return c.addMembers(ctx, names, *home)
	})
}

func (c *clusterChange) addMembers(ctx context.Context, names []string, home string) error {
	addresses, err := c.awaitAddresses(ctx, names)
	if err != nil {
		return err
	}
	hasNewcomer := false
	for _, address := range addresses { // the plan has no steps for these
		if m := c.member(address); m == nil {
			hasNewcomer = true
			fmt.Fprintf(c.env.stdout, "add %s; the plan includes it only once it has joined\n", printableText(address))
		} else if m.Draining {
			fmt.Fprintln(c.env.stdout, "cancel the removal of", printableText(address))
		}
	}
	if hasNewcomer && home != "" && !c.dryRun { // the cluster can plan to assign only its members
		if err := c.admit(ctx, addresses); err != nil {
			return err
		}
	}
	plan, err := c.showPlan(ctx, planapi.Change{Action: planapi.AddMembers, Addresses: addresses, Shard: home})
	if err != nil {
		return err
	}
	for _, address := range addresses {
		if home != "" && slices.Contains(plan.Spares, address) {
			return fmt.Errorf("refused: %s would become a spare again; remove the member that it should replace instead", address)
		}
	}
	if c.dryRun {
		return nil
	}
	if err := c.admit(ctx, addresses); err != nil {
		return err
	}
	if home != "" {
		for _, address := range addresses {
			if err := c.send(ctx, http.MethodPut, shardsPath+"add-member/"+home, addressBody(address)); err != nil {
				return err
			}
		}
	}
	return c.awaitCopies(ctx, addresses, home)
}

// awaitCopies waits until the members serve their shard, which must be home unless that is empty.
func (c *clusterChange) awaitCopies(ctx context.Context, addresses []string, home string) error {
	return c.awaitSteps(ctx, func() (string, error) {
		for _, address := range addresses {
			switch m := c.member(address); {
			case m == nil:
				return "", fmt.Errorf("%s has been removed again", address)
			case home != "" && m.Shard != home:
				return "", fmt.Errorf("the cluster has not kept %s in shard %s; check kvnode status", address, home)
			case m.State == "learning":
				return address + " has not finished copying its shard", nil
			}
		}
		return "", nil
	})
}

// admit makes the nodes members, and waits until they are up.
func (c *clusterChange) admit(ctx context.Context, addresses []string) error {
	for _, address := range addresses {
		if err := c.invite(ctx, address); err != nil {
			return err
		}
	}
	for _, address := range addresses {
		if err := c.awaitMember(ctx, address); err != nil {
			return err
		}
	}
	return nil
}

func addressBody(address string) map[string]any { return map[string]any{"socket-address": address} }

// awaitAddresses returns the addresses for names. A short name has an address only once its node has joined.
func (c *clusterChange) awaitAddresses(ctx context.Context, names []string) (addresses []string, err error) {
	err = c.await(ctx, adviceNotBegun, func() (string, error) {
		known, unknown, err := resolveMembers(c.status.Members, names)
		for _, name := range unknown {
			if !isFullAddress(name) {
				return name + " has not joined; if it was removed, use its full address", c.refresh(ctx)
			}
		}
		addresses = slices.Concat(known, unknown)
		return "", err
	})
	return addresses, err
}

// invite adds a member to the view, or cancels its removal.
func (c *clusterChange) invite(ctx context.Context, address string) error {
	if m := c.member(address); m != nil && !m.Draining {
		return nil
	}
	err := c.send(ctx, http.MethodPut, viewPath, addressBody(address))
	if hasErrorCode(err, "invalid") && c.refresh(ctx) == nil && c.member(address) != nil {
		return nil // it has joined in the meantime
	}
	return err
}

// awaitMember waits until the member at address has joined, and is up.
func (c *clusterChange) awaitMember(ctx context.Context, address string) error {
	return c.await(ctx, "Start the node and repeat the command, or run kvnode member remove "+address+".", func() (string, error) {
		err := c.refresh(ctx)
		switch m := c.member(address); {
		case m == nil || m.State == "invited" || !m.Up:
			return address + " is not up", err
		case m.State == "leaving":
			return "", fmt.Errorf("it is too late to cancel the removal of %s; add it again once it has left", address)
		}
		return "", err
	})
}
