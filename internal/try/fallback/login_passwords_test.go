package fallback

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
)

func TestPasswords(t *testing.T) {
	t.Chdir(t.TempDir())
	for name, text := range map[string]string{
		"go.mod": "module example.com/app",
		"main.go": `package main
			import "example.com/app/demo"
			const errWrongPassword, hint = "wrong_password", "Other-9!"
			var errShortPassword = "the password is too short"
			func login() { password := r.FormValue("Secret-2!") }
			func main() { hashPassword([]byte("sesame")); getenv("ROOT_PASS", "Open-Door7!") }`,
		"demo/demo.go":     `package demo; var User = user{Name: "Ann-1!", Password: "letmein1"}`,
		"unused/unused.go": `package unused; const password = "Unused-3!"`,
	} {
		if err := os.MkdirAll(filepath.Dir(name), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if got, want := Passwords([]string{"."}, ""), []string{"Open-Door7!", "letmein1", "sesame"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
