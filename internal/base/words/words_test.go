package words

import (
	"testing"
	"time"
)

func TestWords(t *testing.T) {
	for _, test := range []struct{ got, want string }{
		{Grouped(0), "0"}, {Grouped(999), "999"}, {Grouped(1000), "1,000"}, {Grouped(1234567), "1,234,567"},
		{Counted(1, "fault"), "1 fault"}, {Counted(0, "fault"), "0 faults"}, {Counted(uint64(2000), "fault"), "2,000 faults"},
		{List(nil), ""}, {List([]string{"a"}), "a"}, {List([]string{"a", "b"}), "a and b"}, {List([]string{"a", "b", "c"}), "a, b and c"},
		{FormatDuration(0), "0 s"}, {FormatDuration(2 * time.Second), "2 s"}, {FormatDuration(1500 * time.Millisecond), "1.5 s"},
		{FormatDuration(1500400 * time.Microsecond), "1.5 s"}, {FormatDuration(-250 * time.Millisecond), "-250 ms"},
		{FormatDuration(1234567), "1.234567 ms"}, {FormatDuration(1500), "1.5 us"}, {FormatDuration(7), "7 ns"},
	} {
		if test.got != test.want {
			t.Errorf("%q, want %q", test.got, test.want)
		}
	}
}
