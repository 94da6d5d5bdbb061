package transfer

// decay ages a weighted sum by one response. The sum remembers about a window of them, so that a few empty ones cause no
// burst of pulls.
func decay(sum int) int { return sum - (sum+partsPerWindow-1)/partsPerWindow }

// density estimates how many slots fit into a part, from the recent responses. The zero value has seen none.
type density struct {
	slots int // weighted sum of the slots that the responses have covered
	bytes int // the same sum of their sizes
}

func (d *density) isKnown() bool { return d.slots > 0 }

// recordComplete accounts for a response that had room for all its slots. A version that exceeds the size of a part
// counts as one part.
func (d *density) recordComplete(slots, bytes, size int) {
	d.slots, d.bytes = decay(d.slots)+slots, decay(d.bytes)+min(bytes, size)
}

// recordFull accounts for a response of the given size that has completed only some slots. It outweighs all earlier ones.
func (d *density) recordFull(slots, size int) { d.slots, d.bytes = max(slots, 1), size }

// slotsFor returns a number of slots that should fill most of a part of the given size, or at most most.
func (d *density) slotsFor(size, most int) int {
	if d.bytes == 0 {
		return most
	}
	return int(min(max(int64(d.slots)*int64(size)*3/(int64(d.bytes)*4), 1), int64(most)))
}

// fill estimates the size of a response from the recent ones. They are smaller than requested if their slots have few
// missing versions, and larger if one version is. The zero value has seen none.
type fill struct {
	requested, received int // weighted sums
}

func (f *fill) record(requested, received int) {
	f.requested, f.received = decay(f.requested)+requested, decay(f.received)+received
}

// expectedBytes returns the cost of a pull for the given size in its window. Even an empty response has a cost.
func (f *fill) expectedBytes(size int) int {
	if f.requested == 0 {
		return size
	}
	return max(int(int64(size)*int64(f.received)/int64(f.requested)), size/partsPerWindow, 1)
}
