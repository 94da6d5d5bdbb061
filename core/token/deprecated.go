package token

// Knows is the former name of IsValidToken.
//
// Deprecated: use IsValidToken.
func (k Codec) Knows(text string) bool { return k.IsValidToken(text) }
