package disk

// UsedBytes returns the compressed size of the records in the database's tables, without the latest writes. It may be
// called whenever Read may.
func (l *Log) UsedBytes() (uint64, error) {
	s := l.store
	read := s.reads.begin()
	if read == nil {
		return 0, ErrClosed
	}
	defer s.reads.end(read)
	if !s.open.Load() {
		return 0, ErrClosed
	}
	return s.db.EstimateDiskUsage([]byte{0}, recordsEnd) // the range contains every table, so none is read
}
