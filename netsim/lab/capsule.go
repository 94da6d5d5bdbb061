package lab

import (
	"errors"
	"fmt"
	"strings"
)

// Capsule is a replay file: all inputs of a run and its expected result, in a text format that can be edited by hand.
// ParseCapsule documents the format.
type Capsule struct {
	System System
	Case

	Verdict Verdict // expected
	Rule    string  // Failure.Rule of the expected failure; "" for none
	Digest  uint64  // expected digest; zero accepts any
	Release string  // the Cast.Release that computed Digest; other releases do not compare it
}

// NewCapsule returns a capsule (replay file) that reproduces the run with the result r.
func NewCapsule(system System, r *Result) Capsule {
	system = SystemForSeed(system, r.Seed)
	c := Capsule{System: system, Case: system.Draw(r.Seed)}
	c.Expect(r)
	return c
}

// Expect sets the capsule's expected result to r.
func (c *Capsule) Expect(r *Result) {
	c.Verdict = r.Verdict
	c.Rule = r.Failure.Rule()
	c.Digest = r.Digest
	c.Release = c.currentRelease()
}

// currentRelease returns the release of the system that would run the capsule.
func (c *Capsule) currentRelease() string {
	if c.System == nil {
		return ""
	}
	return c.System.Cast().Release
}

// IsFromOtherRelease reports whether another release of the system computed the capsule's digest.
func (c *Capsule) IsFromOtherRelease() bool { return c.Digest != 0 && c.Release != c.currentRelease() }

// Run replays the capsule and returns the result, including its failure trace (Result.Story). If trace is not nil, it
// receives one line per event.
func (c *Capsule) Run(trace func(line string)) Result {
	return c.System.Runner().Replay(&c.Case, Options{Trace: trace, Tell: true})
}

// RuleRemover is implemented by a System that no longer checks some rules which its older capsules may expect.
type RuleRemover interface {
	// HasRemoved reports whether the system once had the named rule, and no longer does.
	HasRemoved(rule string) bool
}

// DescribeMismatch describes how r differs from the result that the capsule expects. It returns "" if they match.
// It ignores the digest if verdictOnly is set, or if the capsule is from another release.
func (c *Capsule) DescribeMismatch(r *Result, verdictOnly bool) string {
	rule := r.Failure.Rule()
	remover, _ := c.System.(RuleRemover)
	switch {
	case remover != nil && remover.HasRemoved(c.Rule):
		return fmt.Sprintf("the expected rule %s has been removed, so this run cannot show whether that failure is fixed; got %q",
			c.Rule, verdictText(r.Verdict, rule))
	case r.Verdict != c.Verdict || rule != c.Rule:
		return fmt.Sprintf("expected %q, got %q", verdictText(c.Verdict, c.Rule), verdictText(r.Verdict, rule))
	case c.Digest != 0 && r.Digest != c.Digest && !verdictOnly && !c.IsFromOtherRelease():
		return fmt.Sprintf("same verdict, but the digest is %016x instead of %016x: the code or the capsule has changed",
			r.Digest, c.Digest)
	}
	return ""
}

func verdictText(v Verdict, rule string) string {
	if rule == "" {
		return v.String()
	}
	return v.String() + " " + rule
}

// releaseComment precedes the release on the line of the digest. It is a comment because earlier parsers of format 1
// reject unknown keywords.
const releaseComment = "# release "

// Format returns the capsule in the text format that ParseCapsule reads.
func (c *Capsule) Format() string {
	cast := c.System.Cast()
	var b strings.Builder
	fmt.Fprintf(&b, "# A simulated run, which you can edit. %s.\n", cast.Again)
	fmt.Fprintf(&b, "capsule 1\nscenario %s\nseed %d\n", c.System.Name(), c.Seed)
	if judge := enabledCheckName(c.System); judge != "" {
		fmt.Fprintf(&b, "judge %s\n", judge)
	}
	fmt.Fprintf(&b, "heals %v\nsettles %v\nends %v\n", c.ChaosEnd, c.Settled, c.End)
	for _, branch := range c.Branches {
		fmt.Fprintf(&b, "branch %v %d\n", branch.At, branch.Seed)
	}
	fmt.Fprintf(&b, "expect %s\n", verdictText(c.Verdict, c.Rule))
	if c.Digest != 0 {
		fmt.Fprintf(&b, "digest %016x", c.Digest)
		if c.Release != "" {
			b.WriteString(" " + releaseComment + c.Release)
		}
		b.WriteByte('\n')
	}
	b.WriteString("\nfaults\n")
	b.WriteString(c.Faults.Format(cast.Names))
	b.WriteString("\noperations\n")
	for i := range c.Operations {
		o := &c.Operations[i]
		ask, flags := o.Request.Text()
		fmt.Fprintf(&b, "at %v %s %s %s within %v", o.At, o.Name(&cast), cast.Names[o.Node], ask, o.Timeout)
		if flags != "" {
			b.WriteString(" " + flags)
		}
		b.WriteByte('\n')
	}
	return b.String()
}

// Name returns the name of the operation: its client and its number, as in "A-0".
func (o *Operation) Name(cast *Cast) string {
	return fmt.Sprintf("%s-%d", cast.Clients[o.Client], o.Number)
}

func enabledCheckName(s System) string {
	if judged, ok := s.(OptionalChecker); ok {
		return judged.Judge()
	}
	return ""
}

// trimPackagePrefix removes the package name from an error that is about to be included in another.
func trimPackagePrefix(err error) error {
	if err == nil {
		return nil
	}
	_, text, found := strings.Cut(err.Error(), ": ")
	for _, name := range []string{"netsim: ", "kvsim: ", "lab: "} {
		if found && strings.HasPrefix(err.Error(), name) {
			return errors.New(text)
		}
	}
	return err
}
