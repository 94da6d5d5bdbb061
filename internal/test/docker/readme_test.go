//go:build docker

package docker

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/internal/test/transcript"
)

// TestReadme runs the README's commands for Docker, on free ports.
func TestReadme(t *testing.T) {
	compose, name := strings.Join(composeCommand(t), " "), rig.prefix+"-readme"
	rig.images = append(rig.images, name)
	variables := []string{"KV_IMAGE=" + name, "COMPOSE_PROJECT_NAME=" + name}
	replacements := []string{"docker compose", compose}
	for i := range nodes {
		port := reservePort(t)
		variables = append(variables, fmt.Sprintf("NODE%d_PORT=%s", i+1, port))
		replacements = append(replacements, fmt.Sprintf("localhost:%d", 8081+i), "localhost:"+port)
	}
	commands := slices.DeleteFunc(transcript.Read(t, filepath.Join(rig.root, "README.md")), func(c transcript.Command) bool {
		return !strings.Contains(c.Section, "Docker")
	})
	for i := range commands {
		commands[i].Line = strings.NewReplacer(replacements...).Replace(commands[i].Line)
	}
	t.Cleanup(func() { // in case the commands do not get that far
		down := exec.CommandContext(context.WithoutCancel(rig.ctx), "sh", "-c", compose+" down --volumes")
		down.Dir, down.Env = rig.root, append(os.Environ(), variables...)
		if out, err := down.CombinedOutput(); err != nil {
			t.Errorf("down: %v\n%s", err, out)
		}
	})
	transcript.Run(t, commands, rig.root, variables...)
}
