package version

import (
	"testing"

	"github.com/sequitur-kv/sequitur/core/release"
)

func TestText(t *testing.T) {
	number := release.Current.String()
	for stamp, want := range map[string]string{
		"":                                     number,
		"(devel)":                              number,
		"v" + number:                           number,
		"v" + number + "+dirty":                number + " (v" + number + "+dirty)",
		"v0.3.1-0.20261225182013-e2f9b66d01aa": number + " (e2f9b66d01aa)",
	} {
		if got := formatVersion(stamp); got != want {
			t.Errorf("%q: %q, want %q", stamp, got, want)
		}
	}
}
