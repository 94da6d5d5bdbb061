package planted

import "context"

// Lines is the former name of LineRanges.
//
// Deprecated: use LineRanges.
type Lines = LineRanges

// Variable is the former name of BugEnvVar.
//
// Deprecated: use BugEnvVar.
const Variable = BugEnvVar

// Place is the former name of EditLocation.
//
// Deprecated: use EditLocation.
func Place(root, editFile string) (file string, line int, err error) {
	return EditLocation(root, editFile)
}

// Aimed is the former name of DedicatedTest.
//
// Deprecated: use DedicatedTest.
func (b *Bug) Aimed() (what string, ok bool) { return b.DedicatedTest() }

// AimedFails is the former name of DedicatedTestFails.
//
// Deprecated: use DedicatedTestFails.
func (b *Builder) AimedFails(ctx context.Context, bug *Bug) (bool, error) {
	return b.DedicatedTestFails(ctx, bug)
}

// AimedFails is the former name of DedicatedTestFails.
//
// Deprecated: use DedicatedTestFails.
func (b *Bug) AimedFails(ctx context.Context, root, dir string) (bool, error) {
	return b.DedicatedTestFails(ctx, root, dir)
}
