package try

import (
	"context"

	"github.com/sequitur-kv/sequitur/internal/try/needs"
)

// A discoverer makes attempts to start the service, each in a new deployment, and picks the best. It owns the servers
// of all attempts.
type discoverer struct {
	console
	options *serviceOptions
	subject *subject
	servers []*serverSet
}

// newServers returns the servers for an attempt with the given requirements. They are not running yet.
func (d *discoverer) newServers(required *needs.Requirements) *serverSet {
	set := selectServers(&d.subject.servers, required.Servers, d.subject.machines)
	d.servers = append(d.servers, set)
	return set
}

// close closes the servers that are still running.
func (d *discoverer) close() {
	for _, set := range d.servers {
		set.close()
	}
}

// discover starts the service and discovers its workload. A program that is named like a preparation may need the
// running service, or never exit. So if the service cannot be tested, discover starts over with one preparation after
// another on a separate node, beginning with the last. It returns the best attempt. servers are those of
// the first attempt.
func (d *discoverer) discover(ctx context.Context, servers *serverSet) *attempt {
	s := d.subject
	best := d.discoverWithFallbacks(ctx, s.machines, servers, nil)
	for keep := len(preparations(s.machines)) - 1; keep >= 0 && best.outcome < crashed && ctx.Err() == nil; keep-- {
		machines, warnings := withoutLatePreparations(s.machines, keep)
		other := d.discoverWithFallbacks(ctx, machines, d.newServers(s.needs), warnings)
		if other.outcome > max(best.outcome, noWorkload) {
			best, other = other, best
		}
		other.deployment.servers.close()
	}
	return best
}

// discoverWithFallbacks makes one attempt to start the service and discover its workload. If that cannot lead to a
// pass, it starts over with the guesses of package fallback, and returns the better attempt. A wrong guess thus never
// affects a service that can be tested without it.
func (d *discoverer) discoverWithFallbacks(ctx context.Context, machines []*machineGroup, servers *serverSet, warnings []string) *attempt {
	s, guesses := d.subject, d.subject.fallbackNeeds
	first := runAttempt(ctx, s, newDeployment(d.console, d.options, machines, servers, s.needs), false, warnings)
	if first.outcome == testable || ctx.Err() != nil || guesses == nil || first.outcome != notStarted && !first.fallbacksDiffer() {
		return first
	}

	d.collectSettingSecrets(d.options, s, guesses)
	for _, args := range guesses.Args { // a deployment file may contain a password
		d.secrets.AddArguments("the guessed arguments", args)
	}
	second := runAttempt(ctx, s, newDeployment(d.console, d.options, machines, d.newServers(guesses), guesses), true, warnings)
	if second.outcome <= first.outcome {
		second.deployment.servers.close()
		return first
	}
	first.deployment.servers.close()
	if first.crash != nil {
		second.log.warn("the service crashed before try guessed its settings: " + first.crash.Text)
	}
	return second
}
