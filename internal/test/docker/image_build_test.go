//go:build docker

package docker

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"
)

// buildImage builds the Dockerfile as a user would, unless KV_IMAGE names the image to test.
func (e *engine) buildImage() error {
	if e.given {
		_, err := command(e.ctx, "docker", "image", "inspect", e.image)
		return err
	}
	builder, err := e.builderName()
	if err != nil {
		return err
	}
	if err := e.provideBuilder(builder); err != nil {
		return err
	}
	before, err := command(e.ctx, "docker", "images", "--all", "--quiet")
	if err != nil {
		return err
	}
	begin := time.Now()
	steps, err := command(e.ctx, "docker", "build", "--force-rm", "-t", e.image, ".")
	// Register the build's leftovers for cleanup even if it failed. The tag is removed first, along with the layers
	// that only it references.
	e.images = append(append(e.images, madeIn(steps, imageLine, before)...), e.image)
	e.containers = append(e.containers, madeIn(steps, containerLine, "")...)
	if err != nil {
		return err
	}
	fmt.Printf("built the image in %.0f s\n", time.Since(begin).Seconds())
	return nil
}

// The lines in which the legacy builder prints the ids of its intermediate images and containers.
var (
	imageLine     = regexp.MustCompile(`(?m)^ ---> ([0-9a-f]{12})$`)
	containerLine = regexp.MustCompile(`(?m)^ ---> Running in ([0-9a-f]{12})$`)
)

// madeIn returns the ids in the build output that match line and are not listed in before.
func madeIn(steps string, line *regexp.Regexp, before string) []string {
	existed := strings.Fields(before)
	var ids []string
	for _, match := range line.FindAllStringSubmatch(steps, -1) {
		if !slices.Contains(existed, match[1]) && !slices.Contains(ids, match[1]) {
			ids = append(ids, match[1])
		}
	}
	return ids
}

var fromLine = regexp.MustCompile(`(?m)^FROM (\S+) AS build$`)

// builderName returns the base image of the Dockerfile's build stage.
func (e *engine) builderName() (string, error) {
	text, err := os.ReadFile(filepath.Join(e.root, "Dockerfile"))
	if err != nil {
		return "", err
	}
	match := fromLine.FindSubmatch(text)
	if match == nil {
		return "", fmt.Errorf("the Dockerfile has no line %s", fromLine)
	}
	return string(match[1]), nil
}
