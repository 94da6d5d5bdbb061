package mixed

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
	"github.com/sequitur-kv/sequitur/internal/kvsim/oracle"
	"github.com/sequitur-kv/sequitur/internal/kvsim/workload"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// RareRequests is the name of the modifier that adds uncommon circumstances to the requests of the mixed workload.
// Clients leave the queue of a lease when they give up, and hide a rollback with new writes. Each seed also picks some
// of the features of rareRequests.
const RareRequests = "rare-requests"

// rareRequests holds the choices of a seed for the modifier RareRequests.
type rareRequests struct {
	authentication workload.Authentication
	exhaustsBudget bool        // idempotency records often use up their budget
	briefWindow    netsim.Time // if not zero, a core.Limits.BriefWindow so short that decisions expire during faults
}

func drawRareRequests(seed netsim.Seed) (r rareRequests) {
	draw := seed.Stream(RareRequests)
	r.authentication = [...]workload.Authentication{workload.Anonymous, workload.Authenticated, workload.Securing}[draw.Below(3)]
	r.exhaustsBudget = draw.Below(2) == 0
	if draw.Below(3) == 0 {
		r.briefWindow = second
	}
	return r
}

// configureNodes applies the modifier RareRequests to the nodes, if the scenario has it.
func (s Scenario) configureNodes(seed netsim.Seed, c *harness.Cluster) {
	if !slices.Contains(s.Modifiers, RareRequests) {
		return
	}
	rare := drawRareRequests(seed)
	c.ExhaustsRecordBudget = rare.exhaustsBudget
	if rare.briefWindow != 0 {
		c.Core.Limits.BriefWindow = rare.briefWindow.Duration()
		c.RequireProbes(harness.ProbeDecisionExpired)
	}
}

// clientOptions returns the behavior of the clients that their planned operations do not describe.
func (s Scenario) clientOptions(seed netsim.Seed) (o workload.Options) {
	o.Deadlines = slices.Contains(s.Modifiers, Deadlines)
	if slices.Contains(s.Modifiers, RareRequests) {
		rare := drawRareRequests(seed)
		o.Authentication = rare.authentication
		o.LeavesQueues = true
		o.OmitsGeneratedIDs = rare.briefWindow != 0 // even a coordinator's own retries could outlive their records
	}
	if s.Securing {
		o.Authentication = workload.Securing
	}
	return o
}

// withWritesAroundRollback returns c with plain updates at a node that is rolled back, if the scenario has the modifier
// RareRequests. The rollback loses the first ones, and the others use their dots again. The replicas then have equal
// applied vectors but different counters and sets, which only their comparison can repair.
func (s Scenario) withWritesAroundRollback(c lab.Case) lab.Case {
	at := slices.IndexFunc(c.Faults, func(f netsim.Fault) bool { return f.Kind == netsim.FalseSync && f.When.Probe == "" })
	if at < 0 || !slices.Contains(s.Modifiers, RareRequests) || !slices.Contains(s.Modifiers, harness.Rollback) {
		return c
	}
	const lost, reused = 2, 6
	image := c.Faults[at]
	node := harness.ServersIn(image.Nodes)[0]
	for i := range lost + reused {
		o := lab.Operation{Client: workload.Clients, At: image.At + image.For/2, Node: node, Timeout: workload.LongTimeout / 2}
		if i >= lost {
			o.At = image.At + image.For + longestRestart
		}
		change := oracle.Change{Key: "s0", Action: oracle.Insert, Value: fmt.Sprintf(`"rollback-%d"`, i)}
		if additions := countAdditions(c.Operations, "n2"); i%2 == 0 && additions < oracle.MaxAdditions {
			change = oracle.Change{Key: "n2", Action: oracle.Add, Value: fmt.Sprint(oracle.NthAdditionAmount(additions))}
		}
		o.Request = workload.Request{Kind: workload.Write, Changes: []oracle.Change{change}, Concern: "1", Aside: true}
		c.Operations = append(c.Operations, o)
	}
	sortOperationsOf(workload.Clients, c.Operations)
	return c
}

// longestRestart is the time after which a node that was rolled back is running again.
const longestRestart = 300 * netsim.Millisecond

// countAdditions returns the number of planned additions to a counter.
func countAdditions(operations []lab.Operation, key string) (count int) {
	for _, o := range operations {
		request, _ := o.Request.(workload.Request) // an admin request has no changes
		for _, change := range request.Changes {
			if change.Key == key && change.Action == oracle.Add {
				count++
			}
		}
	}
	return count
}

// sortOperationsOf sorts operations by client, and renumbers one client's operations in order of time.
func sortOperationsOf(client int, operations []lab.Operation) {
	slices.SortStableFunc(operations, func(a, b lab.Operation) int {
		if a.Client == client && b.Client == client {
			return cmp.Compare(a.At, b.At)
		}
		return cmp.Compare(a.Client, b.Client)
	})
	number := 0
	for i := range operations {
		if operations[i].Client == client {
			operations[i].Number = number
			number++
		}
	}
}
