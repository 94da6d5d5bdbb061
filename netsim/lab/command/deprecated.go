package command

// Figures is the former name of Stats.
//
// Deprecated: use Stats.
type Figures = Stats
