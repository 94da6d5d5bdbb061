package docs

import (
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/client/storetest"
	"github.com/sequitur-kv/sequitur/internal/test/tier"
	"github.com/sequitur-kv/sequitur/internal/test/transcript"
)

// TestRecipes runs the curl commands of the pages on data modeling and service discovery.
func TestRecipes(t *testing.T) {
	tier.Long(t)
	address := storetest.Start(t, 4, 2).Addresses()[0]
	commands := transcript.Read(t, "../../../docs/store/data-modeling.md")
	commands = append(commands, transcript.Read(t, "../../../docs/store/service-discovery.md")...)
	for i := range commands {
		commands[i].Line = strings.ReplaceAll(commands[i].Line, "127.0.0.1:8081", address)
	}
	transcript.Run(t, commands, t.TempDir())
}
