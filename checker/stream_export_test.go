package checker

// Shrink sets the reach of a new stream and the size of its eviction log.
func (s *Stream) Shrink(reach, evictions int) {
	s.maxLag, s.evictions.size, s.evictions.words = int64(reach), evictions, 64
}

// HasEvicted reports whether a stream has had to make room.
func (s *Stream) HasEvicted() bool { return s.hasEvicted }
