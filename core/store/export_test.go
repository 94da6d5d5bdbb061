package store

// TotalBytes returns the memory that the entries would take if all values were resident.
func (u Usage) TotalBytes() int64 {
	return u.FixedBytes + u.ResidentBytes + u.ColdBytes - coldValueBytes*u.ColdValues
}
