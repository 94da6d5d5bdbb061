package planted

import "context"

// AimedFails is like Builder.AimedFails, but builds only this bug, in the tree at root. It writes its files to dir.
func (b *Bug) AimedFails(ctx context.Context, root, dir string) (bool, error) {
	builder, err := NewBuilder(root, []Bug{*b}, dir)
	if err != nil {
		return false, err
	}
	return builder.AimedFails(ctx, b)
}
