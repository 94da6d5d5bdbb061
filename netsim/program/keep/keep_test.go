package keep

import (
	"errors"
	"strings"
	"testing"
)

// store is an in-memory Store whose values the test can corrupt.
type store struct {
	values map[string]string
	left   int // commits until it fails
}

func (s *store) Commit(key, value string) error {
	if s.left == 0 {
		return errors.New("full")
	}
	s.left--
	s.values[key] = value
	return nil
}

func (s *store) Read(key string) (string, error) { return s.values[key], nil }

func TestRun(t *testing.T) {
	t.Chdir(t.TempDir())
	s := &store{values: map[string]string{}, left: keys + 10}
	open := func() (Store, error) { return s, nil }
	if err := run(open); err == nil || err.Error() != "commit value61: full" {
		t.Fatal(err)
	}
	s.values[key(61)] = value(61) // committed, but the power failed before that was recorded
	if err := run(open); err == nil || err.Error() != "commit value61: full" {
		t.Fatal(err)
	}
	for _, bad := range []string{"", "value10"} { // a lost value, and a stale one
		s.values[key(60)] = bad
		if err := run(open); err == nil || !strings.Contains(err.Error(), "key10 was committed as value60") {
			t.Errorf("%q: %v", bad, err)
		}
	}
	if err := run(func() (Store, error) { return nil, errors.New("torn") }); err == nil || !strings.Contains(err.Error(), "does not open: torn") {
		t.Error(err)
	}
}
