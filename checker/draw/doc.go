// Package draw renders the witness of a violation and its neighbouring operations as a self-contained HTML page.
// Sessions are lines, arrows lead from writes to their reads, and only the witness is highlighted. The page is small
// regardless of the length of the history.
//
// Operations are in time order if all that are shown have times, but distances are not to scale. Without times, they
// are ordered so that reads follow their writes.
//
// # Reading order
//
//	draw.go       the witness of a verdict or an anomaly, and its arrows
//	selection.go  the other operations to show
//	layout.go     their positions
//	label.go      their labels
package draw
