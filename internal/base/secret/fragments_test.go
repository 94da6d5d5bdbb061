package secret

import "testing"

func TestFragments(t *testing.T) {
	const begin, end = "-----BEGIN RSA PRIVATE KEY-----", "-----END RSA PRIVATE KEY-----"
	const one, two = "k3Zq7Xw4Vk9Jm2Rt5Ny8+Qa1", "p0Lm/Xc8Bv2Nd6Fg4Hs7Jt9w"
	for text, want := range map[string]string{
		begin + "\n" + one + "\n    " + two + "\n…":            begin + "\nSECRET\n    SECRET\n…",
		begin + `\n` + one + `\n` + two[:18] + "… (900 bytes)": begin + `\nSECRET\nSECRET… (900 bytes)`,
		"s1 | " + one + "\ns1 | " + two + "\nAQ==\n" + end:     "s1 | SECRET\ns1 | SECRET\nAQ==\n" + end,
		begin + "\nis missing\n" + one:                         begin + "\nis missing\n" + one,
		"-----BEGIN CERTIFICATE-----\n" + one:                  "-----BEGIN CERTIFICATE-----\n" + one,
		"dial postgres://app:k3Zq7X…":                          "dial postgres://app:SECRET…",
		"dial postgres://localhost:54…":                        "dial postgres://localhost:54…",
	} {
		if got := new(Set).Mask(text); got != want {
			t.Errorf("%q is masked as %q, want %q", text, got, want)
		}
	}
}
