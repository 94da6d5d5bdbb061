package races

// Append is the former name of AppendEvent.
//
// Deprecated: use AppendEvent.
func Append(events []byte, kind int, at, length uint32, pc uint64) []byte {
	return AppendEvent(events, kind, at, length, pc)
}

// Take is the former name of ProcessEvents.
//
// Deprecated: use ProcessEvents.
func (d *Detector) Take(events []byte) {
	d.ProcessEvents(events)
}

// Next is the former name of NextRace.
//
// Deprecated: use NextRace.
func (d *Detector) Next() (r Report, found bool) {
	return d.NextRace()
}

// Words is the former name of EncodeAsWords.
//
// Deprecated: use EncodeAsWords.
func (r *Report) Words(maxWords int) []uint64 {
	return r.EncodeAsWords(maxWords)
}
