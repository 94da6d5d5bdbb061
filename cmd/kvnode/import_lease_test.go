package main

import (
	"testing"
	"time"
)

func TestIsLease(t *testing.T) {
	now := time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)
	for value, want := range map[string]bool{
		`{"number":1841442816000001,"holder":"ada"}`:          true,
		`{"number":1841442816000001,"holder":null}`:           true,
		`{"number":1841442816000001,"holder":"ada","bank":1}`: false,
		`{"number":1841442816000001,"owner":"ada"}`:           false,
		`{"number":4111111111111111,"holder":"ada"}`:          false,
		`{"number":12345678,"holder":"ada"}`:                  false,
		`{"number":"1841442816000001","holder":"ada"}`:        false,
	} {
		if got := isLease([]byte(value), now); got != want {
			t.Errorf("isLease(%s) = %t", value, got)
		}
	}
}
