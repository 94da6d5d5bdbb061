package core

// A timer or a limit often delays an action that would be correct at any time. Few runs reach such an action at an
// awkward moment, so a simulator can force it through Config.RareBranch (§32). A site may cost time and make requests
// fail, but it must keep every guarantee.

// rareBranch reports whether a simulator wants this node to take the rare branch at site now. Call it last in a
// condition, so that each true result has an effect.
func (e *nodeEnv) rareBranch(site string) bool {
	return e.config.RareBranch != nil && e.config.RareBranch(site)
}
