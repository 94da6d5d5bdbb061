package main

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"net/http"
	"time"

	"github.com/spf13/cobra"
)

// healthTimeout limits the duration of a health check.
const healthTimeout = 2 * time.Second

func newHealthcheckCommand(env environment) *cobra.Command {
	command := &cobra.Command{
		Use:   "healthcheck [ADDRESS]",
		Short: "Check that a node responds and has become ready; exit with 1 if not",
		Long: `healthcheck exits with 0 if the node at ADDRESS responds and has been ready at least once since it started. The node
need not be ready now, because a node that is waiting for its peers should not be restarted. Without ADDRESS, it checks
the local node that the environment configures; the container image uses this as its health check.`,
		Args: checkAtMostOneAddress,
		RunE: func(cmd *cobra.Command, args []string) error {
			v, address, err := clientAndTargetAddress(settingSource{cmd, env.getenv}, args)
			if err != nil {
				return err
			}
			return checkHealth(cmd.Context(), v, address)
		},
	}
	addClientFlags(command)
	return command
}

// clientAndTargetAddress returns a client and the address of the node to contact: the argument if there is one, or else
// the local node that the environment configures.
func clientAndTargetAddress(s settingSource, args []string) (nc *nodeClient, address string, err error) {
	if nc, err = s.newNodeClient(); err != nil {
		return nil, "", err
	}
	if len(args) == 1 {
		address, err = nc.parseAddress(args[0])
		return nc, address, err
	}
	if address, err = localNodeDialAddress(s); err == nil {
		nc.ownAddress, _ = s.lookup(socketAddress)
		nc.localAddress = address
	}
	return nc, address, err
}

func checkAtMostOneAddress(cmd *cobra.Command, args []string) error {
	if len(args) > 1 {
		return usagef("%s takes at most one address, got %d", cmd.Name(), len(args))
	}
	return nil
}

// localNodeDialAddress returns the address at which the local node can be dialed.
func localNodeDialAddress(s settingSource) (string, error) {
	own, _ := s.lookup(socketAddress)
	listen, err := s.resolveListenAddress(cmp.Or(own, defaultAddress))
	if err != nil {
		return "", err
	}
	host, port, err := net.SplitHostPort(listen)
	if err != nil {
		return "", usagef("%q is not a valid listen address; host:port is expected", listen)
	}
	switch host {
	case "", "0.0.0.0", "::": // a listener on :: also accepts IPv4, and some containers have no ::1
		host = "127.0.0.1"
	}
	return net.JoinHostPort(host, port), nil
}

func checkHealth(ctx context.Context, nc *nodeClient, address string) error {
	status, _, reason, err := nc.get(ctx, address, "/startupz", healthTimeout)
	switch {
	case err != nil:
		return err
	case status != http.StatusOK && reason != "":
		return fmt.Errorf("%s is not ready yet: %s", address, reason)
	case status != http.StatusOK:
		return fmt.Errorf("%s returned HTTP status %d", address, status)
	}
	return nil
}
