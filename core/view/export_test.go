package view

// PlanEviction lets tests plan one eviction, without the other steps of PlanNext.
func (c *Configuration) PlanEviction(incarnation IncarnationID, down []IncarnationID) (next Entry, obstacle string) {
	return c.planEviction(incarnation, down)
}

// PlanSubstitute lets tests fill one vacancy, without the other steps of PlanNext.
func (c *Configuration) PlanSubstitute(place Vacancy, down []IncarnationID) Entry {
	return c.planSubstitute(place, down)
}
