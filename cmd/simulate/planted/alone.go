package planted

import "context"

// AimedFails is Builder.AimedFails for this bug alone, in the tree at root. It writes into dir.
func (b *Bug) AimedFails(ctx context.Context, root, dir string) (bool, error) {
	builder, err := NewBuilder(root, []Bug{*b}, dir)
	if err != nil {
		return false, err
	}
	return builder.AimedFails(ctx, b)
}
