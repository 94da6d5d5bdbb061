package tab

// Ask is the former name of HandleJSON.
//
// Deprecated: use HandleJSON.
func (l *Lab) Ask(text string) string { return l.HandleJSON(text) }
