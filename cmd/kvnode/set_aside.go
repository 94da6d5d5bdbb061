package main

import (
	"encoding/json"
	"fmt"
	"math"
	"net/http"

	"github.com/spf13/cobra"

	"github.com/sequitur-kv/sequitur/internal/base/keylist"
	"github.com/sequitur-kv/sequitur/internal/base/words"
)

const setAsideHelp = `A node that returns with writes that the cluster lacks keeps its old data, and reports the problem data-set-aside with
its ADDRESS and a directory DIR. To bring the values back, run these commands, with export on that node's machine:

  kvnode set-aside keys ADDRESS | kvnode export DIR --keys - | kvnode import ADDRESS -
  kvnode set-aside keys ADDRESS
  kvnode set-aside discard ADDRESS

The first line restores the keys with the label "written". The second lists the others, which need your decision:

  deleted  the deletion is lost; repeat it with kvnode delete
  updated  updates of a counter or set are lost, and the cluster may have others; export shows the old value
  unknown  the key is absent, and may have been deleted since; export --include-unknown brings it back`

func newSetAsideCommand(env environment) *cobra.Command {
	command := &cobra.Command{
		Use:   "set-aside",
		Short: "List or discard the writes that only a node's old data has",
		Long:  setAsideHelp,
		Args:  checkNoArguments,
		RunE:  func(*cobra.Command, []string) error { return usagef("set-aside requires the command keys or discard") },
	}
	keys := &cobra.Command{
		Use:   "keys ADDRESS",
		Short: "List the keys whose writes the cluster is still missing",
		Args:  exactArgs(1, "set-aside keys requires the address of the node (host:port)"),
		RunE:  func(cmd *cobra.Command, args []string) error { return listSetAsideKeys(cmd, env, args[0]) },
	}
	var force bool
	discard := &cobra.Command{
		Use:   "discard ADDRESS",
		Short: "Permanently delete the data that the problem data-set-aside names",
		Args:  exactArgs(1, "set-aside discard requires the address of the node (host:port)"),
		RunE:  func(cmd *cobra.Command, args []string) error { return discardSetAside(cmd, env, args[0], force) },
	}
	discard.Flags().BoolVar(&force, "force", false, "delete it even if the cluster may be missing its writes")
	addClientFlags(keys)
	addClientFlags(discard)
	command.AddCommand(keys, discard)
	return command
}

func listSetAsideKeys(cmd *cobra.Command, env environment, address string) error {
	body, err := requestSetAside(cmd, env, http.MethodGet, address, "")
	if err != nil {
		return err
	}
	list, err := keylist.Parse(string(body))
	if err != nil {
		return fmt.Errorf("%w; check that %s is a node", err, address)
	}
	if _, err := env.stdout.Write(list.Append(nil)); err != nil {
		return err
	}
	fmt.Fprintf(env.stderr, "%s listed\n", words.Counted(len(list), "key"))
	return nil
}

func discardSetAside(cmd *cobra.Command, env environment, address string, force bool) error {
	body, err := requestSetAside(cmd, env, http.MethodDelete, address, fmt.Sprint("?force=", force))
	if err != nil {
		return err
	}
	var response struct{ Discarded []string }
	if json.Unmarshal(body, &response) != nil || response.Discarded == nil {
		return fmt.Errorf("%s sent an invalid response; check that it is a node", address)
	}
	if len(response.Discarded) == 0 {
		fmt.Fprintf(env.stdout, "%s has discarded nothing\n", address)
	}
	for _, dir := range response.Discarded {
		fmt.Fprintf(env.stdout, "%s: %s discarded\n", address, printableText(dir))
	}
	return nil
}

// requestSetAside returns the body of a successful response. It has no time limit, because the node may read a whole shard.
func requestSetAside(cmd *cobra.Command, env environment, method, address, query string) ([]byte, error) {
	web, url, err := settingSource{cmd, env.getenv}.newClientForNode(address, 1)
	if err != nil {
		return nil, err
	}
	defer web.CloseIdleConnections()
	response, body, err := sendRequest(cmd.Context(), web, method, url+"/sequitur/set-aside"+query, "", "", math.MaxInt64)
	switch {
	case err != nil:
		return nil, fmt.Errorf("%s %w", url, err)
	case response.StatusCode != http.StatusOK:
		return nil, rejectionError(url, response.StatusCode, body)
	}
	return body, nil
}
