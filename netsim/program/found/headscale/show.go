//go:build ignore

// A power loss soon after the first start leaves a key file with which headscale never starts.
package main

import (
	"fmt"
	"time"

	"github.com/juanfont/headscale/hscontrol"
	"github.com/juanfont/headscale/hscontrol/types"
	"github.com/rs/zerolog"
)

func main() {
	zerolog.SetGlobalLevel(zerolog.Disabled)

	// The first step of "headscale serve". It opens no port. The files are in the current directory.
	_, err := hscontrol.NewHeadscale(&types.Config{
		ServerURL:           "http://localhost:8080",
		NoisePrivateKeyPath: "noise_private.key",
		Database:            types.DatabaseConfig{Type: "sqlite3", Sqlite: types.SqliteConfig{Path: "db.sqlite"}},
		Policy:              types.PolicyConfig{Mode: types.PolicyModeDB},
		Tuning:              types.Tuning{BatchChangeDelay: time.Second, BatcherWorkers: 1},
	})
	fmt.Println("start:", err)
}
