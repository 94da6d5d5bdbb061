package main

import (
	"cmp"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/sequitur-kv/sequitur/core/forming"
	"github.com/sequitur-kv/sequitur/httpnode"
	"github.com/sequitur-kv/sequitur/internal/base/words"
)

func newMemberCommand(env environment) *cobra.Command {
	return newCommandGroup("member", "List, add and remove the members of a cluster",
		newTableCommand(env, "List the members with their shards and states", memberTable),
		newMemberAddCommand(env), newMemberRemoveCommand(env))
}

// newCommandGroup returns a command that only has subcommands.
func newCommandGroup(name, short string, commands ...*cobra.Command) *cobra.Command {
	var names []string
	for _, command := range commands {
		names = append(names, command.Name())
	}
	group := &cobra.Command{
		Use:   name,
		Short: short,
		RunE: func(_ *cobra.Command, args []string) error {
			return usagef("%s has the commands %s; got %q", name, words.List(names), strings.Join(args, " "))
		},
	}
	group.AddCommand(commands...)
	return group
}

// newTableCommand returns a command "list", which prints a table from the status of one node.
func newTableCommand(env environment, short string, table func(*httpnode.Status) [][]string) *cobra.Command {
	command := &cobra.Command{
		Use:   "list",
		Short: short,
		Args:  exactArgs(0, "list takes no arguments, and connects to --endpoints"),
		RunE: func(cmd *cobra.Command, _ []string) error {
			c, err := connectAdminClient(cmd.Context(), settingSource{cmd, env.getenv})
			if err != nil {
				return err
			}
			rows := table(c.status)
			widths := columnWidths(rows)
			for _, row := range rows {
				if _, err := fmt.Fprintln(env.stdout, printableText(padTableRow(row, widths))); err != nil {
					return err
				}
			}
			return nil
		},
	}
	addAdminClientFlags(command)
	return command
}

func memberTable(status *httpnode.Status) [][]string {
	rows := [][]string{{"member", "shard", "state"}}
	for i := range status.Members {
		m := &status.Members[i]
		rows = append(rows, []string{m.Address, cmp.Or(m.Shard, "–"), describeMember(m)})
	}
	return rows
}

// describeMember returns the state of a member, in the terms of kvnode status.
func describeMember(m *httpnode.MemberStatus) string {
	if m.State == "invited" {
		return "never seen"
	}
	role := memberRole(m.State, m.Draining)
	if !m.Up {
		role += ", down " + formatSeconds(m.Silent)
	}
	return role
}

func memberRole(state string, draining bool) string {
	switch {
	case draining:
		return "draining"
	case state == "unassigned":
		return "spare"
	}
	return state
}

// checkMemberNames requires one or more arguments, each an address or a host.
func checkMemberNames(cmd *cobra.Command, args []string) error {
	if len(args) == 0 {
		return usagef("member %s needs at least one address; kvnode member list shows the members", cmd.Name())
	}
	for _, name := range args {
		address := name
		if !isFullAddress(name) {
			address += ":1"
		}
		if err := checkAddress(address, name); err != nil {
			return err
		}
	}
	return nil
}

func isFullAddress(name string) bool { return strings.Contains(name, ":") }

// resolveMembers returns the addresses of the named members, each once, and the names that match no member.
func resolveMembers(members []httpnode.MemberStatus, names []string) (addresses, unknown []string, err error) {
	for _, name := range names {
		var matches []string
		for i := range members {
			if namesAddress(name, members[i].Address) {
				matches = append(matches, members[i].Address)
			}
		}
		if slices.Contains(matches, name) {
			matches = []string{name}
		}
		switch {
		case len(matches) > 1:
			return nil, nil, usagef("%s matches %s; use a full address", name, printableText(words.List(matches)))
		case len(matches) == 0 && !slices.Contains(unknown, name):
			unknown = append(unknown, name)
		case len(matches) == 1 && !slices.Contains(addresses, matches[0]):
			addresses = append(addresses, matches[0])
		}
	}
	return addresses, unknown, nil
}

// namesAddress reports whether name is address, its host, or the first label of its DNS name.
func namesAddress(name, address string) bool {
	if isFullAddress(name) {
		return forming.SameAddress(name, address)
	}
	host, _, _ := net.SplitHostPort(address) // a member's address is valid
	if _, err := netip.ParseAddr(host); err == nil {
		return name == host
	}
	label, _, _ := strings.Cut(host, ".")
	return strings.EqualFold(name, host) || strings.EqualFold(name, label)
}
