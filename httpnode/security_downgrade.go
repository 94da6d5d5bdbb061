package httpnode

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/internal/base/words"
)

// DowngradePolicy selects the behavior of a node if its data directory has been used with TLS or authentication that
// Config.Doors now lacks. The zero value means DowngradeReport.
type DowngradePolicy string

// The values of Config.SecurityDowngrade.
const (
	DowngradeReport DowngradePolicy = "report" // the node starts, and reports a problem
	DowngradeRefuse DowngradePolicy = "refuse" // New returns an error
	DowngradeAllow  DowngradePolicy = "allow"  // the directory forgets the missing protections
)

func (p DowngradePolicy) check() error {
	switch p {
	case "", DowngradeReport, DowngradeRefuse, DowngradeAllow:
		return nil
	}
	return fmt.Errorf("httpnode: --security-downgrade (SECURITY_DOWNGRADE) must be report, refuse or allow, got %q", string(p))
}

// protectedLog is a Log that remembers the protections of its node.
type protectedLog interface {
	Protections() ([]string, error)
	SetProtections(names []string) error
}

// protection is a security feature that a missing setting or file turns off.
type protection struct {
	name        string // as it is stored
	description string
	isSet       bool
	isOptional  bool // as during a migration: it is not missing, but does not secure the node either
}

func (n *Node) protections() []protection {
	s := &n.config.Doors
	return []protection{
		{
			name:        "peer-authentication",
			description: "peer authentication",
			isSet:       cmp.Or(s.Secret, s.SecretFile, s.CAFile) != "",
			isOptional:  n.guard.AcceptsUnauthenticatedPeers(),
		},
		{name: "client-tls", description: "TLS for clients", isSet: s.CertFile != "", isOptional: s.PlainToo},
		{name: "client-authentication", description: "client authentication", isSet: s.ClientsFile != ""},
	}
}

// applyDowngradePolicy compares the node's protections with those that its log remembers, and stores the new ones. It
// returns the text of a problem, or "" if there is none.
func (n *Node) applyDowngradePolicy() (problem string, err error) {
	log, ok := n.config.Log.(protectedLog)
	if !ok {
		return "", nil
	}
	stored, err := log.Protections()
	if err != nil {
		return "", err
	}
	var missing []string
	kept := slices.Clone(stored) // including the names of later releases
	for _, p := range n.protections() {
		switch at := slices.Index(kept, p.name); {
		case at < 0 && p.isSet && !p.isOptional:
			kept = append(kept, p.name)
		case at < 0 || p.isSet:
		case n.config.SecurityDowngrade == DowngradeAllow:
			kept = slices.Delete(kept, at, at+1)
			n.logger.Warn("a protection is turned off, as --security-downgrade allows", "protection", p.description)
		default:
			missing = append(missing, p.description)
		}
	}
	if len(missing) > 0 {
		problem = fmt.Sprintf("%s has run with %s, which its settings no longer enable; restore --certs-dir and its files, "+
			"or start it once with --security-downgrade=allow (SECURITY_DOWNGRADE) if that is intended", n.Address(), words.List(missing))
		if n.config.SecurityDowngrade == DowngradeRefuse {
			return "", fmt.Errorf("refusing to start: %s", problem)
		}
		n.logger.Error(problem)
	}
	if slices.Equal(kept, stored) {
		return problem, nil
	}
	if err := log.SetProtections(kept); err != nil { // a node with a full disk must still start
		n.logger.Error("cannot record the node's protections; the next start will try again", "error", err)
	}
	return problem, nil
}
