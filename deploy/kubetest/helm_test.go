package kubetest

import (
	"context"
	"strings"
	"sync"
	"testing"

	"helm.sh/helm/v3/pkg/chart"
	"helm.sh/helm/v3/pkg/chart/loader"
	"helm.sh/helm/v3/pkg/chartutil"
	"helm.sh/helm/v3/pkg/engine"
	core "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/errors"
	meta "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/dynamic"
)

const namespace = "store"

var loadChart = sync.OnceValues(func() (*chart.Chart, error) { return loader.Load("../chart") })

// render validates the values, which are the entries of a YAML flow mapping, and renders a release of the chart. With a nil
// api, it works like "helm template".
func render(t *testing.T, release, values string, api engine.ClientProvider) (*manifest, error) {
	t.Helper()
	c, err := loadChart()
	must(t, err)
	parsed, err := chartutil.ReadValues([]byte("{" + values + "}"))
	must(t, err)
	input, err := chartutil.ToRenderValues(c, parsed, chartutil.ReleaseOptions{Name: release, Namespace: namespace}, nil)
	if err != nil {
		return nil, err
	}
	var files map[string]string
	if api == nil {
		files, err = engine.Render(c, input)
	} else {
		files, err = engine.RenderWithClientProvider(c, input, api)
	}
	if err != nil {
		return nil, err
	}
	var documents []string
	for name, text := range files {
		if strings.HasSuffix(name, ".yaml") {
			documents = append(documents, text)
		}
	}
	return decode(t, strings.Join(documents, "\n---\n")), nil
}

// helmInstall renders the release "sequitur" for an empty namespace.
func helmInstall(t *testing.T, values string) *manifest {
	t.Helper()
	return helmUpgrade(t, new(manifest), values)
}

// helmUpgrade renders the release "sequitur" for a namespace that has the objects of installed.
func helmUpgrade(t *testing.T, installed *manifest, values string) *manifest {
	t.Helper()
	m, err := render(t, "sequitur", values, installed.api())
	must(t, err)
	return m
}

// objectsByKind serves the lookups of a chart.
type objectsByKind map[string]meta.Object

func (m *manifest) api() objectsByKind {
	return objectsByKind{
		"ServiceAccount":        &core.ServiceAccount{ObjectMeta: meta.ObjectMeta{Name: "default", Namespace: namespace}},
		"StatefulSet":           &m.set,
		"Job":                   &m.restore,
		"PersistentVolumeClaim": &m.claim,
		"Secret":                &m.secret,
	}
}

func (o objectsByKind) GetClientFor(_, kind string) (dynamic.NamespaceableResourceInterface, bool, error) {
	return objectClient{object: o[kind]}, kind != "Namespace", nil
}

// objectClient finds at most one object.
type objectClient struct {
	dynamic.NamespaceableResourceInterface
	object meta.Object
}

func (c objectClient) Namespace(name string) dynamic.ResourceInterface {
	if c.object != nil && c.object.GetNamespace() != name {
		return objectClient{}
	}
	return c
}

func (c objectClient) Get(_ context.Context, name string, _ meta.GetOptions, _ ...string) (*unstructured.Unstructured, error) {
	if c.object == nil || c.object.GetName() != name {
		return nil, errors.NewNotFound(core.Resource("object"), name)
	}
	fields, err := runtime.DefaultUnstructuredConverter.ToUnstructured(c.object)
	return &unstructured.Unstructured{Object: fields}, err
}

func (c objectClient) List(context.Context, meta.ListOptions) (*unstructured.UnstructuredList, error) {
	if c.object == nil {
		return new(unstructured.UnstructuredList), nil
	}
	fields, err := runtime.DefaultUnstructuredConverter.ToUnstructured(c.object)
	return &unstructured.UnstructuredList{Items: []unstructured.Unstructured{{Object: fields}}}, err
}
