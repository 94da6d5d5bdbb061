package bystander

// Rule is a property that every run with a bystander must have.
type Rule struct{ Name, Description string }

var (
	progressRule = Rule{
		Name: "bystander.makes_progress",
		Description: "While each shard has a quorum, every operation of a client with its own keys succeeds within 4 s, and its " +
			"watches show its last write, even if its session has visited the broken nodes.",
	}
	resultRule = Rule{
		Name: "bystander.sees_its_writes",
		Description: "Each read, listing and watch of a client with its own keys shows them as they were after one of its writes, " +
			"and never goes back behind its session.",
	}
	resumeRule = Rule{
		Name: "bystander.watch_resumes",
		Description: "A watch resumes after a pause without starting over, despite deletions and expiries, unless a node has " +
			"started since the time of its position, or the owners have changed.",
	}
	costRule = Rule{
		Name:        "bystander.cost_is_bounded",
		Description: "The number and the size of the parts of a listing or a watch depend only on its own keys and the number of shards.",
	}
)

// Rules returns the rules of this package.
func Rules() []Rule { return []Rule{progressRule, resultRule, resumeRule, costRule} }
