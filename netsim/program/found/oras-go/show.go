//go:build ignore

// A power loss leaves empty blobs in an oci.Store, and another pull does not repair them.
package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"

	ocispec "github.com/opencontainers/image-spec/specs-go/v1"
	"oras.land/oras-go/v2"
	"oras.land/oras-go/v2/content"
	"oras.land/oras-go/v2/content/memory"
	"oras.land/oras-go/v2/content/oci"
)

func main() {
	ctx, source := context.Background(), memory.New()
	layer := must(oras.PushBytes(ctx, source, ocispec.MediaTypeImageLayer, []byte("a layer")))
	image := must(oras.PackManifest(ctx, source, oras.PackManifestVersion1_1, "example/image",
		oras.PackManifestOptions{
			Layers:              []ocispec.Descriptor{layer},
			ManifestAnnotations: map[string]string{ocispec.AnnotationCreated: "2000-01-01T00:00:00Z"},
		}))
	check(source.Tag(ctx, image, "v1"))

	if os.Args[1] == "before" {
		finished, halfway := must(oci.New("finished")), must(oci.New("halfway"))
		check(exec.Command("sync", "-f", ".").Run()) // both stores are old, and safely on the disk
		must(oras.Copy(ctx, source, "v1", finished, "", oras.DefaultCopyOptions))
		check(oras.CopyGraph(ctx, source, halfway, layer, oras.DefaultCopyGraphOptions)) // no manifest yet
		return
	}

	for _, dir := range []string{"finished", "halfway"} {
		store, err := oci.New(dir)
		fmt.Println(dir, "New:", err)
		if err == nil {
			_, err = oras.Copy(ctx, source, "v1", store, "", oras.DefaultCopyOptions)
			fmt.Println(dir, "Copy:", err)
			_, err = content.FetchAll(ctx, store, layer)
			fmt.Println(dir, "FetchAll of the layer:", err)
		}
	}
}

func must[T any](v T, err error) T {
	check(err)
	return v
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}
