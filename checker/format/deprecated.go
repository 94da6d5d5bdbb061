package format

// ErrCut is ErrTruncated.
//
// Deprecated: use ErrTruncated.
var ErrCut = ErrTruncated

// ErrUnsayable is ErrUnrepresentable.
//
// Deprecated: use ErrUnrepresentable.
var ErrUnsayable = ErrUnrepresentable

// AcceptCut calls AllowTruncated.
//
// Deprecated: use AllowTruncated.
func (r *Reader) AcceptCut() { r.AllowTruncated() }

// Remarks calls Warnings.
//
// Deprecated: use Warnings.
func (r *Reader) Remarks() []string { return r.Warnings() }

// Bound is the former name of SetMaxOperations.
//
// Deprecated: use SetMaxOperations.
func (r *Reader) Bound(operations int) { r.SetMaxOperations(operations) }
