package netsim

// Buggify occasionally returns true, so that a node can deliberately take a rare path such as a full buffer, a very
// short timeout or a batch of one. The seed decides which names are active in a run (one in four). An active name
// returns true on one call in four. Once fault injection has ended (Config.ChaosEnd), Buggify always returns false, so
// that the node can recover. Each true result is counted as the probe "buggify." + name.
//
// The idea and the name come from FoundationDB.
func (o *Outbox[M]) Buggify(name string) bool {
	if o.host != nil {
		return false
	}
	w, p := o.mustBeInCallback("Buggify")
	if w.healed || w.config.Seed.Draw("buggify "+name)&3 != 0 {
		return false
	}
	if w.buggified == nil {
		w.buggified = make(map[string]uint64)
	}
	count := w.buggified[name]
	w.buggified[name]++
	if w.config.Seed.Draw("buggify now "+name, uint64(p.id), count)&3 != 0 {
		return false
	}
	o.Probe("buggify." + name)
	return true
}
