package oracle

import "slices"

// CanResultIn reports whether the writes of the history can give a key a value, in any order, with any outcomes
// and with any number of repetitions.
func (h *History) CanResultIn(key, value string) bool {
	var labels []string
	for i := range h.Calls {
		for _, change := range h.Calls[i].Changes {
			if change.Key == key {
				labels = append(labels, identifyingLabel(&change))
			}
		}
	}
	v := decodeValue(value)
	isUnknown := func(label string) bool { return !slices.Contains(labels, label) }
	if v.base != "" && isUnknown(v.base) {
		return false
	}
	isCounter := parseCounter(value) > 0
	return !slices.ContainsFunc(v.updates, func(update string) bool {
		// An addition that is applied three times looks like the next larger one.
		isTripled := func(label string) bool { return 3*parseCounter(label) == parseCounter(update) }
		isRepetition := isCounter && slices.ContainsFunc(labels, isTripled)
		return isUnknown(update) && !isRepetition
	})
}
