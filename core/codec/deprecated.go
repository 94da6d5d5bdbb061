package codec

// After is the former name of BytesReadSince.
//
// Deprecated: use BytesReadSince.
func (r *Reader) After(start Reader) []byte { return r.BytesReadSince(start) }
