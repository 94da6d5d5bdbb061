// Package generated runs the test cases of package api through a Go client that oapi-codegen generates from
// httpnode/openapi.yaml. Run "make test-with WHAT=openapi", which adds the generated code to this package.
//
// It is a module of its own, so that users of Sequitur do not depend on the generator.
package generated

import _ "github.com/oapi-codegen/runtime" // the generated code imports it
