package storetest

// Cut partitions the given nodes from all others.
//
// Deprecated: use [Store.Partition].
func (s *Store) Cut(nodes ...*Node) { s.Partition(nodes...) }
