//go:build ignore

// WriteConfig empties the config file if the settings cannot be encoded.
package main

import (
	"fmt"
	"os"
	"path/filepath"

	"github.com/spf13/pflag"
	"github.com/spf13/viper"
)

func main() {
	dir, err := os.MkdirTemp("", "viper")
	check(err)
	defer os.RemoveAll(dir)

	// A program saves its flags in its JSON config. The user passes --rate=inf.
	path := filepath.Join(dir, "config.json")
	check(os.WriteFile(path, []byte(`{"token": "secret"}`), 0o600))
	rate := pflag.Float64("rate", 10, "requests per second")
	check(pflag.CommandLine.Parse([]string{"--rate=inf"}))
	v := viper.New()
	v.SetConfigFile(path)
	check(v.ReadInConfig())
	v.Set("rate", *rate)
	fmt.Println("WriteConfig:", v.WriteConfig())
	show(path)

	// INI is in SupportedExts, but has no built-in encoder since 1.20.
	path = filepath.Join(dir, "config.ini")
	check(os.WriteFile(path, []byte("token=secret"), 0o600))
	v = viper.New()
	v.Set("token", "new")
	fmt.Println("WriteConfigAs:", v.WriteConfigAs(path))
	show(path)
}

func show(path string) {
	content, err := os.ReadFile(path)
	check(err)
	fmt.Printf("%s: '%s'\n", filepath.Base(path), content)
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}
