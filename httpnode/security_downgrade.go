package httpnode

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/internal/base/words"
)

// DowngradePolicy selects the behavior of a node if its data directory has been used with TLS or authentication that
// Config.Doors now lacks. The zero value means DowngradeRefuse.
type DowngradePolicy string

// The values of Config.SecurityDowngrade.
const (
	DowngradeRefuse DowngradePolicy = "refuse" // New returns an error
	DowngradeAllow  DowngradePolicy = "allow"  // the directory forgets the missing protections
)

func (p DowngradePolicy) check() error {
	switch p {
	case "", DowngradeRefuse, DowngradeAllow:
		return nil
	}
	return fmt.Errorf("httpnode: --security-downgrade (SECURITY_DOWNGRADE) must be refuse or allow, got %q", string(p))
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
// returns the names of the protections that the node's data requires from now on.
func (n *Node) applyDowngradePolicy() (required []string, err error) {
	var stored, missing []string
	log, remembers := n.config.Log.(protectedLog)
	if remembers {
		if stored, err = log.Protections(); err != nil {
			return nil, err
		}
	}
	required = slices.Clone(stored) // including the names of later releases
	for _, p := range n.protections() {
		switch at := slices.Index(required, p.name); {
		case at < 0 && p.isSet && !p.isOptional:
			required = append(required, p.name)
		case at < 0 || p.isSet:
		case n.config.SecurityDowngrade == DowngradeAllow:
			required = slices.Delete(required, at, at+1)
			n.logger.Warn("a protection is turned off, as --security-downgrade allows", "protection", p.description)
		default:
			missing = append(missing, p.description)
		}
	}
	if len(missing) > 0 {
		const format = "refusing to start: the data of %s was secured with %s, which its settings do not enable; " +
			"pass --certs-dir, or start it once with --security-downgrade=allow (SECURITY_DOWNGRADE) if that is intended"
		return nil, fmt.Errorf(format, n.Address(), words.List(missing))
	}
	if remembers && !slices.Equal(required, stored) {
		if err := log.SetProtections(required); err != nil { // a node with a full disk must still start
			n.logger.Error("cannot record the node's protections; the next start will try again", "error", err)
		}
	}
	return required, nil
}
