package routes

import (
	"cmp"
	"go/constant"
	"go/types"
	"regexp"
	"slices"
	"strings"
)

var (
	// enumerationName captures the last word of a field name that suggests a fixed set of values.
	enumerationName = regexp.MustCompile(`(?i)(status|state|type|kind|role|mode|method|plan|tier|level|action|direction|priority|visibility|side|operation|decision)$`)
	choiceText      = regexp.MustCompile(`^[\w-]{1,32}$`)
)

// addConstantHints adds hints to the text fields of a route from the constants that are named after them, such as
// StatusPaid or a constant of type OrderStatus for the field status. A handler often validates such a field in code
// that the interpreter cannot follow.
func (p *program) addConstantHints(fields []Field, path string) {
	for i := range fields {
		f := &fields[i]
		p.addConstantHints(f.Fields, path)
		if word := enumerationName.FindString(f.Name); word != "" && f.Kind == Text && len(f.OneOf) == 0 {
			f.Hints = appendUnique(f.Hints, p.constantsNamed(strings.ToLower(word), strings.ToLower(path+" "+f.Name))...)
		}
	}
}

// constantsNamed returns the values of the string constants whose name or type contains word. If the text before that
// word occurs in context, as "order" of OrderStatusPaid does in /orders, it returns only those.
func (p *program) constantsNamed(word, context string) []string {
	var constants []*types.Const
	for _, list := range p.enums {
		constants = append(constants, list...)
	}
	slices.SortFunc(constants, func(a, b *types.Const) int {
		return cmp.Or(strings.Compare(a.Pkg().Path(), b.Pkg().Path()), cmp.Compare(a.Pos(), b.Pos()))
	})
	var all, related []string
	for _, c := range constants {
		if c.Val().Kind() != constant.String || !choiceText.MatchString(constant.StringVal(c.Val())) {
			continue
		}
		typeName := c.Type().String()
		for _, name := range []string{c.Name(), typeName[strings.LastIndex(typeName, ".")+1:]} {
			if owner, _, found := strings.Cut(strings.ToLower(name), word); found {
				all = appendUnique(all, constant.StringVal(c.Val()))
				if owner = strings.Trim(owner, "_"); owner != "" && strings.Contains(context, owner) {
					related = appendUnique(related, constant.StringVal(c.Val()))
				}
			}
		}
	}
	if related != nil {
		return related
	}
	return all
}
