package serve

import (
	"strings"
	"testing"
	"time"
)

func codecError[M any]() error {
	_, _, err := jsonCodec[M]()
	return err
}

func TestJSONRejectsTypesThatItWouldChange(t *testing.T) {
	type inner struct{ N int }
	type whole struct {
		inner
		At   time.Time
		Next *whole
		Seen map[int][]byte
	}
	if err := codecError[whole](); err != nil {
		t.Error(err)
	}
	type secret struct{ Parts []struct{ term int } }
	type open struct{ Body any }
	type omitted struct {
		N int `json:"-"`
	}
	type keyed struct{ By map[inner]int }
	_ = secret{Parts: []struct{ term int }{{term: 1}}}
	for want, err := range map[string]error{
		"secret.Parts.term, which is not exported": codecError[secret](),
		"open.Body, which has the type":            codecError[open](),
		"omitted.N, which has the tag":             codecError[omitted](),
		"keyed.By, whose keys":                     codecError[keyed](),
	} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got the error %v, want one with %q", err, want)
		}
	}
}
