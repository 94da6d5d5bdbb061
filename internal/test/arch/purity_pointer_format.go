//go:build !js && !wasip1

package arch

import (
	"go/ast"
	"go/constant"
	"go/types"
	"strings"
)

// checkPointerFormat reports format strings that print a pointer with %p, because addresses differ from run to run.
// Every constant string is checked, because it may reach fmt through a variable or a helper function.
func (c *purityChecker) checkPointerFormat(expr ast.Expr, value types.TypeAndValue) {
	if value.Value == nil || value.Value.Kind() != constant.String {
		return
	}
	if hasFormatVerb(constant.StringVal(value.Value), 'p') {
		c.addFinding(expr.Pos(), "address", "format with %%p: addresses differ between runs; write %%%%p if this is not a format string")
	}
}

// hasFormatVerb reports whether a fmt format string contains a verb, with any flags,
// width, precision and argument index.
func hasFormatVerb(format string, verb byte) bool {
	for {
		_, rest, found := strings.Cut(format, "%")
		if !found {
			return false
		}
		rest = strings.TrimLeft(rest, "+-# 0123456789.*[]")
		if rest == "" {
			return false
		}
		if rest[0] == verb {
			return true
		}
		format = rest[1:]
	}
}
