package main

import (
	"context"
	"errors"
	"fmt"
	"io"
)

// findClusterStatus returns the status according to the node in args, or else the first endpoint that responds, or else
// the local node.
func findClusterStatus(ctx context.Context, settings settingSource, args []string, warnings io.Writer) (*clusterStatus, error) {
	list, name := settings.lookup(endpointsFlag)
	if len(args) > 0 || list == "" {
		return fetchStatusOfTarget(ctx, settings, args)
	}
	report, unusable := fetchStatusOfEndpoints(ctx, settings)
	if unusable == nil || settings.hasFlagValue(endpointsFlag) {
		return report, unusable
	}
	// Other programs use a variable of the same name.
	report, err := fetchStatusOfTarget(ctx, settings, nil)
	switch {
	case err == nil:
		fmt.Fprintf(warnings, "warning: using the cluster of the local node, because %s is unusable: %s\n", name, userFacingErrorText(unusable))
	case !errors.As(err, new(usageError)): // otherwise the endpoints have probably failed for the same reason
		err = fmt.Errorf("%s: %s\nthe local node: %w", name, userFacingErrorText(unusable), err)
	}
	return report, err
}

func fetchStatusOfTarget(ctx context.Context, settings settingSource, args []string) (*clusterStatus, error) {
	nc, address, err := clientAndTargetAddress(settings, args)
	if err != nil {
		return nil, err
	}
	return fetchClusterStatus(ctx, nc, address)
}

func fetchStatusOfEndpoints(ctx context.Context, settings settingSource) (*clusterStatus, error) {
	_, urls, failures := endpointURLs(settings)
	for _, url := range urls {
		nc, address, err := clientAndTargetAddress(settings, []string{url})
		if err == nil && !settings.hasFlagValue(endpointsFlag) {
			err = checkBeforeSendingSecret(ctx, *nc, address)
		}
		if err == nil {
			var report *clusterStatus
			if report, err = fetchClusterStatus(ctx, nc, address); err == nil {
				return report, nil
			}
		}
		failures = errors.Join(failures, err)
	}
	return nil, failures
}

// checkBeforeSendingSecret keeps the client secret from a server that belongs to another program. It returns an error
// unless a configured CA will verify the server, or the server responds like a node to a request without the secret.
func checkBeforeSendingSecret(ctx context.Context, nc nodeClient, address string) error {
	if nc.secret == "" || nc.tlsConfig != nil && nc.tlsConfig.RootCAs != nil {
		return nil
	}
	nc.secret = ""
	_, err := fetchNodeStatus(ctx, &nc, address)
	if errors.Is(err, errNoSecret) {
		return nil
	}
	return err
}
