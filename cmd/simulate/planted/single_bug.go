package planted

import "context"

// DedicatedTestFails is like Builder.DedicatedTestFails, but builds only this bug, in the tree at root. It writes its
// files to dir.
func (b *Bug) DedicatedTestFails(ctx context.Context, root, dir string) (bool, error) {
	builder, err := NewBuilder(root, []Bug{*b}, dir)
	if err != nil {
		return false, err
	}
	return builder.DedicatedTestFails(ctx, b)
}
