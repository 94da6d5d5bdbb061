package main

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/sequitur-kv/sequitur/client"
)

const (
	endpointsFlag   = "endpoints"
	sessionDirFlag  = "session-dir"
	consistencyFlag = "consistency"
)

var endpointsSetting = setting{
	flag:  endpointsFlag,
	usage: "comma-separated `ADDRESSES` or URLs of any nodes (default: the local node, or " + defaultAddress + ")",
}

// fallbackEndpoints is the setting --endpoints of the commands that also take an address as their argument.
var fallbackEndpoints = setting{flag: endpointsFlag, usage: "comma-separated `ADDRESSES` or URLs of nodes, used if ADDRESS is omitted"}

// consistencySetting is the setting --consistency of the commands that read or write keys.
var consistencySetting = setting{
	flag:  consistencyFlag,
	usage: "`SETTING`: strong needs a quorum; available is causal, and needs one replica (default: strong)",
}

// slowEndpointWait is how long a command waits for the other endpoints once one has responded.
const slowEndpointWait = 200 * time.Millisecond

// unknownCluster stands for the id of every cluster that does not reveal it. These clusters share one saved
// session, in which the client finds the tokens of each.
const unknownCluster = 0

// keyClient is the state of one run of a command that reads or writes keys.
type keyClient struct {
	keyPrinter
	env         environment
	timeout     time.Duration
	noSession   bool
	consistency client.Consistency // "" if it is not set

	store   *client.Store
	web     *http.Client
	nodeURL string        // the first endpoint that responded
	session *savedSession // nil if the session is not saved
}

// newKeyCommand adds the common flags to command, and makes it call action once it is connected to the cluster.
func (k *keyClient) newKeyCommand(command *cobra.Command, action func(ctx context.Context, args []string) error) *cobra.Command {
	command.RunE = func(cmd *cobra.Command, args []string) error {
		ctx, stop := cancelOnSignal(cmd.Context())
		defer stop()
		state, err := k.connect(ctx, settingSource{cmd, k.env.getenv})
		if err != nil {
			return err
		}
		defer k.store.Close()
		ctx = client.WithSession(ctx, state)
		defer k.saveSession(ctx)
		// The session is saved before any output, since a reader of the output may start the next command at once.
		k.out = bufio.NewWriterSize(writerFunc(func(p []byte) (int, error) {
			k.saveSession(ctx)
			return k.env.stdout.Write(p)
		}), 64<<10)
		err = cmp.Or(action(ctx, args), k.out.Flush())
		if denied := (*client.Error)(nil); errors.As(err, &denied) && requiresSecret(denied.Reason) {
			denied.Reason = errNoSecret.Error()
		}
		return err
	}
	command.Flags().BoolVar(&k.asJSON, "json", false, "print JSON, one object per line")
	command.Flags().BoolVar(&k.noSession, "no-session", false, "neither use nor update the saved session")
	command.Flags().DurationVar(&k.timeout, "timeout", 30*time.Second, "time limit of a request, including retries")
	addSettingFlags(command, []setting{
		endpointsSetting,
		consistencySetting,
		{flag: sessionDirFlag, usage: "save the causal session in `DIR` (default: kvnode in the user's cache directory)"},
	})
	addClientFlags(command)
	return command
}

type writerFunc func([]byte) (int, error)

func (f writerFunc) Write(p []byte) (int, error) { return f(p) }

// connect creates k.store, and returns the state of the saved session with its cluster.
func (k *keyClient) connect(ctx context.Context, settings settingSource) (state string, err error) {
	if k.timeout <= 0 {
		return "", usagef("--timeout must be positive, got %v", k.timeout)
	}
	if k.consistency, err = settings.consistency(k.env.stderr); err != nil {
		return "", err
	}
	nc, urls, err := endpointURLs(settings)
	if err != nil {
		return "", err
	}
	web := nc.newHTTPClient(new(http.Transport))
	cluster, responding, err := findCluster(ctx, web, urls, k.timeout)
	if err != nil {
		return "", err
	}
	if !k.noSession {
		if state, err = k.loadSession(settings, cluster); err != nil {
			return "", err
		}
	}
	k.web = web
	k.nodeURL = responding[0]
	k.store, err = client.New(client.Config{
		Nodes:       responding,
		Transport:   web.Transport,
		Patience:    k.timeout,
		Consistency: k.consistency,
	})
	return state, err
}

// consistency returns the value of consistencySetting, or "" if it is not set.
func (s settingSource) consistency(stderr io.Writer) (client.Consistency, error) {
	text, name := s.lookup(consistencyFlag)
	switch c := client.Consistency(text); c {
	case "", client.Strong, client.Default, client.Available:
		return c, nil
	}
	if s.hasFlagValue(consistencyFlag) {
		return "", usagef("%s must be strong or available, got %.100q", name, text)
	}
	// Other programs use a variable of the same name.
	fmt.Fprintf(stderr, "warning: ignoring %s, because %.100q is not strong or available\n", name, text)
	return "", nil
}

func endpointURLs(settings settingSource) (nc *nodeClient, urls []string, err error) {
	list, _ := settings.lookup(endpointsFlag)
	if list == "" {
		nc, list, err = clientAndTargetAddress(settings, nil)
	} else {
		nc, err = settings.newNodeClient()
	}
	if err != nil {
		return nil, nil, err
	}
	for endpoint := range strings.SplitSeq(list, ",") {
		url, err := nc.parseNodeURL(strings.TrimSpace(endpoint))
		if err != nil {
			return nil, nil, err
		}
		urls = append(urls, url)
	}
	return nc, urls, nil
}

// findCluster returns the URLs that respond as members of a cluster, and the id of that cluster. The client needs all
// of them to fail over if the members' own addresses are unreachable, as with containers.
//
// A secured node returns the id only to a client with a secret, but anonymous clients may have access to some keys. If
// all nodes that respond require a secret, findCluster returns them with the id unknownCluster.
func findCluster(
	ctx context.Context, web *http.Client, urls []string, timeout time.Duration,
) (cluster uint64, responding []string, err error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	type result struct {
		cluster uint64
		url     string
		err     error
	}
	results := make(chan result, len(urls))
	for _, url := range urls {
		go func() {
			cluster, err := fetchClusterID(ctx, web, url)
			results <- result{cluster, url, err}
		}()
	}
	var secured []string
	for range urls {
		switch r := <-results; {
		case r.err != nil && requiresSecret(r.err.Error()):
			secured = append(secured, r.url)
			time.AfterFunc(slowEndpointWait, cancel)
		case r.err != nil:
			err = errors.Join(err, r.err)
		case responding == nil:
			cluster = r.cluster
			responding = []string{r.url}
			time.AfterFunc(slowEndpointWait, cancel)
		case r.cluster != cluster:
			return 0, nil, usagef("the endpoints %s and %s belong to different clusters", responding[0], r.url)
		default:
			responding = append(responding, r.url)
		}
	}
	switch {
	case responding != nil:
		return cluster, responding, nil
	case secured != nil:
		return unknownCluster, secured, nil
	}
	return 0, nil, err
}

func fetchClusterID(ctx context.Context, web *http.Client, url string) (uint64, error) {
	text, err := getOnce(ctx, web, url, "/sequitur/nodes")
	if err != nil {
		return 0, err
	}
	var status struct{ Cluster string }
	_ = json.Unmarshal(text, &status) // leaves the id empty
	id, err := strconv.ParseUint(status.Cluster, 16, 64)
	if err != nil {
		return 0, fmt.Errorf("%s is not a member of a cluster; see kvnode status", url)
	}
	return id, nil
}

// loadSession reads the saved session. A default directory that is unusable, as in the container image, only causes a
// warning.
func (k *keyClient) loadSession(settings settingSource, cluster uint64) (state string, err error) {
	given, _ := settings.lookup(sessionDirFlag)
	dir := given
	if given == "" {
		dir, err = os.UserCacheDir()
		dir = filepath.Join(dir, "kvnode")
	}
	session := &savedSession{dir: filepath.Join(dir, fmt.Sprintf("%016x", cluster))}
	if err == nil {
		err = session.load(k.env.stderr)
	}
	switch {
	case err == nil:
		k.session = session
	case given != "":
		return "", usagef("cannot load the session: %w", err)
	default:
		k.abandonSession(err)
	}
	return session.state, nil
}

// saveSession does not fail the command, whose write may have taken effect.
func (k *keyClient) saveSession(ctx context.Context) {
	if k.session == nil {
		return
	}
	if err := k.session.save(ctx); err != nil {
		k.abandonSession(err)
	}
}

func (k *keyClient) abandonSession(err error) {
	k.session = nil
	fmt.Fprintf(k.env.stderr, "warning: cannot save the session, so the next command may read older values: %v; use --session-dir or --no-session\n", err)
}
