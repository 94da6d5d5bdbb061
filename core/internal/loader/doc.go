// Package loader brings cold values back into memory for the work that needs them (SPEC §33).
//
// Before it has any effect, work names the versions whose values it reads. If one is cold, the work gets a Wait, and
// runs again from its start when all are resident. A Wait pins all of its values at once or none, so waits cannot block
// each other, and work finishes however small the store's budget is.
//
// A value comes from the disk, or from a sibling if the disk fails or is late. Its size and hash identify it, so the
// source makes no difference.
//
// The files are:
//
//   - loader.go: the Loader, its configuration and its host
//   - wait.go: waits, their admission and their pins
//   - job.go: the search for one value, which all its waits share
//   - disk.go: reads from the disk
//   - siblings.go: fetches from the siblings
//   - damage.go: unreadable records, and their repair in the background
//   - expected.go: recognizing wrong values in advance, for redacted recordings
package loader
