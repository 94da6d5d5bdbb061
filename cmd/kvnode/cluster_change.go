package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/internal/base/words"
	"github.com/sequitur-kv/sequitur/internal/planapi"
)

const (
	changePollInterval     = 200 * time.Millisecond
	changeProgressInterval = time.Second
)

const changeHelp = `

The command prints its plan, and waits until the change is complete. If you interrupt it, the cluster continues what it
has begun; repeat the command to finish. It needs the permissions to observe and to administer.`

// clusterChange is one run of a command that changes members or shards. It prints the plan on standard output, and
// its progress on standard error.
type clusterChange struct {
	*adminClient
	env     environment
	dryRun  bool
	timeout time.Duration
	epoch   uint64 // a node in an earlier epoch does not know of the change yet
}

type changeFunc func(ctx context.Context, c *clusterChange, args []string) error

// asChangeCommand adds the flags that all changes have to command, and makes it call change once it is connected.
func asChangeCommand(command *cobra.Command, env environment, change changeFunc) *cobra.Command {
	c := &clusterChange{env: env}
	command.Long += changeHelp
	command.Flags().BoolVar(&c.dryRun, "dry-run", false, "print the plan, and change nothing")
	command.Flags().DurationVar(&c.timeout, "timeout", 2*time.Minute, "stop waiting after `DURATION` without progress")
	addAdminClientFlags(command)
	command.RunE = func(cmd *cobra.Command, args []string) (err error) {
		if c.timeout <= 0 {
			return usagef("--timeout must be positive, got %v", c.timeout)
		}
		if c.adminClient, err = connectAdminClient(cmd.Context(), settingSource{cmd, env.getenv}); err != nil {
			return err
		}
		if err := change(cmd.Context(), c, args); err != nil {
			return err
		}
		result := "done"
		if c.dryRun {
			result = "dry run: nothing was changed"
		}
		_, err = fmt.Fprintln(env.stdout, result)
		return err
	}
	return command
}

// await calls check until it returns an error, or "" for what it is waiting for. It prints that text when it changes,
// and gives up if no new text has appeared for c.timeout. A dry run does not wait.
func (c *clusterChange) await(ctx context.Context, advice string, check func() (waiting string, err error)) error {
	printed := ""
	seen := map[string]bool{}
	began := time.Now()
	changedAt := began
	printedAt := began
	for {
		waiting, err := check()
		if err != nil || waiting == "" {
			return err
		}
		waiting = printableText(waiting)
		switch {
		case c.dryRun:
			return errors.New(waiting)
		case !seen[waiting]:
			seen[waiting] = true
			changedAt = time.Now()
		case time.Since(changedAt) >= c.timeout:
			return fmt.Errorf("no progress for %v: %s\n%s", c.timeout, waiting, advice)
		}
		if waiting != printed && time.Since(printedAt) >= changeProgressInterval {
			fmt.Fprintln(c.env.stderr, "waiting:", waiting)
			printed = waiting
			printedAt = time.Now()
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(min(changePollInterval+time.Since(began)/10, changeProgressInterval)): // each poll makes the node plan
		}
	}
}

// The advice for a wait that times out.
const (
	adviceNotBegun = "Start the missing nodes, and repeat the command."
	adviceBegun    = "This does not cancel the change. Check kvnode status, and repeat the command."
)

// preview returns the plan for a change, or its refusal as an error. Additions and reshards wait for missing nodes.
func (c *clusterChange) preview(ctx context.Context, change planapi.Change) (plan *planapi.Plan, err error) {
	waitsForNodes := change.Action == planapi.AddMembers || change.Action == planapi.Reshard
	err = c.await(ctx, adviceNotBegun, func() (string, error) {
		plan, err = c.requestPlan(ctx, http.MethodPost, planapi.PlanPath, change)
		if err != nil || plan.Refusal == "" || plan.NeedsNodes && waitsForNodes {
			return plan.Refusal, err
		}
		return "", errors.New("refused: " + printableText(plan.Refusal))
	})
	return plan, err
}

// showPlan previews a change, and prints its plan.
func (c *clusterChange) showPlan(ctx context.Context, change planapi.Change) (*planapi.Plan, error) {
	plan, err := c.preview(ctx, change)
	if err == nil {
		c.printPlan(plan)
	}
	return plan, err
}

func (c *clusterChange) printPlan(plan *planapi.Plan) {
	w := c.env.stdout
	for i, step := range plan.Steps {
		fmt.Fprintf(w, "step %d: %s\n", i+1, printableText(step.Text))
	}
	fmt.Fprintln(w, "afterwards:")
	for i, members := range plan.Shards {
		fmt.Fprintf(w, "  shard %d: %s\n", i+1, printableText(strings.Join(members, ", ")))
	}
	if len(plan.Spares) > 0 {
		fmt.Fprintf(w, "  spares: %s\n", printableText(strings.Join(plan.Spares, ", ")))
	}
	for _, obstacle := range plan.Obstacles {
		fmt.Fprintln(w, "warning:", printableText(obstacle))
	}
}

// start starts a removal or a change of the replica count.
func (c *clusterChange) start(ctx context.Context, change planapi.Change) error {
	plan, err := c.requestPlan(ctx, http.MethodPost, planapi.ChangePath, change)
	c.epoch = plan.Epoch
	return changeResult(err)
}

// send sends a request to a view or shard route, and shows the progress until that responds.
func (c *clusterChange) send(ctx context.Context, method, path string, body map[string]any) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	address := c.addresses[0]
	result := make(chan error, 1)
	go func() { result <- c.nc.sendJSON(ctx, address, method, path, body, new(struct{})) }()
	return c.await(ctx, adviceBegun, func() (string, error) {
		select {
		case err := <-result:
			if status, err := fetchNodeStatus(ctx, c.nc, address); err == nil {
				c.epoch = max(c.epoch, status.Epoch)
			}
			return "", changeResult(err)
		case <-time.After(changePollInterval):
		}
		if plan, err := c.currentPlan(ctx); err == nil && len(plan.Steps) > 0 {
			return c.describeProgress(ctx, plan.Steps), nil
		}
		return address + " has not responded yet", nil
	})
}

// changeResult returns nil if the request that ended with err has started its change.
func changeResult(err error) error {
	switch {
	case hasErrorCode(err, "took-effect"):
		return nil
	case hasErrorCode(err, "unknown"):
		return fmt.Errorf("%w; repeat the command, which is safe even if the change has begun", err)
	}
	return err
}

// progress describes the steps that the cluster still has to take, or returns "" if there are none. plan is nil if the
// state of the cluster is unknown.
func (c *clusterChange) progress(ctx context.Context) (plan *planapi.Plan, waiting string) {
	plan, err := c.currentPlan(ctx)
	switch {
	case err != nil:
		return nil, err.Error()
	case plan.Epoch != c.status.Epoch || plan.Epoch < c.epoch:
		return nil, "the configuration is changing"
	case len(plan.Steps) == 0:
		return plan, ""
	}
	return plan, c.describeProgress(ctx, plan.Steps)
}

// awaitSteps waits until the cluster has no more steps to take, and missing returns "". That no step is left does not
// prove success, since a plan omits the steps of members that are down.
func (c *clusterChange) awaitSteps(ctx context.Context, missing func() (string, error)) error {
	return c.await(ctx, adviceBegun, func() (string, error) {
		if _, waiting := c.progress(ctx); waiting != "" {
			return waiting, nil
		}
		return missing()
	})
}

// describeProgress describes the first of steps, and how far it has come.
func (c *clusterChange) describeProgress(ctx context.Context, steps []planapi.Step) string {
	text := steps[0].Text
	switch reshard := c.status.Reshard; {
	case steps[0].Kind == view.StepReshard && reshard.Phase == "copying" && reshard.ToMove > 0:
		text += fmt.Sprintf(", %s of %s keys", words.Grouped(reshard.Moved), words.Grouped(reshard.ToMove))
	case steps[0].Kind == view.StepCopy:
		if s, err := fetchNodeStatus(ctx, c.nc, steps[0].Member); err == nil && s.Transfer != nil && s.Transfer.Slots > 0 {
			text += ", " + transferNote(s.Transfer)
		}
	}
	return text + " (" + words.Counted(len(steps), "step") + " left)"
}
