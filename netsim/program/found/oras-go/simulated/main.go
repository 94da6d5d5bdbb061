//go:build netsim

// Command oras-go pulls an image into a local store. The network is slow.
package main

import (
	"context"
	"io"
	"time"

	"github.com/opencontainers/image-spec/specs-go/v1"
	"oras.land/oras-go/v2"
	"oras.land/oras-go/v2/content"
	"oras.land/oras-go/v2/content/memory"
	"oras.land/oras-go/v2/content/oci"

	"github.com/sequitur-kv/sequitur/netsim/program/found/served"
)

// registry is a fake container registry with one image of two layers. Fetching the second layer takes 40 seconds.
type registry struct {
	*memory.Store
	layers []v1.Descriptor
}

func (r *registry) Fetch(ctx context.Context, target v1.Descriptor) (io.ReadCloser, error) {
	if target.Digest == r.layers[1].Digest {
		time.Sleep(40 * time.Second)
	}
	return r.Store.Fetch(ctx, target)
}

func newRegistry(ctx context.Context) (*registry, error) {
	r := registry{Store: memory.New()}
	for _, text := range []string{"a layer", "a large layer"} {
		layer, err := oras.PushBytes(ctx, r, v1.MediaTypeImageLayer, []byte(text))
		if err != nil {
			return nil, err
		}
		r.layers = append(r.layers, layer)
	}
	manifest, err := oras.PackManifest(ctx, r, oras.PackManifestVersion1_1, "application/vnd.example", oras.PackManifestOptions{Layers: r.layers})
	if err != nil {
		return nil, err
	}
	return &r, r.Tag(ctx, manifest, "latest")
}

type store struct {
	*oci.Store
	from *registry
}

func (store) Put(string, string) error { return nil }

// Get pulls the image, and reads its layers.
func (s store) Get(string) (string, error) {
	ctx := context.Background()
	if _, err := oras.Copy(ctx, s.from, "latest", s, "latest", oras.DefaultCopyOptions); err != nil {
		return "", err
	}
	for _, layer := range s.from.layers {
		if _, err := content.FetchAll(ctx, s, layer); err != nil {
			return "", err
		}
	}
	return "", nil
}

func main() {
	served.Run(func() (served.Store, error) {
		from, err := newRegistry(context.Background())
		if err != nil {
			return nil, err
		}
		images, err := oci.New("images")
		return store{images, from}, err
	})
}
