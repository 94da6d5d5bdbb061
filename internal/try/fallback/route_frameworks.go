package fallback

import (
	"reflect"
	"strings"
)

// FrameworkRole is the meaning of a type, function, method or field of huma, go-restful or oapi-codegen. These
// frameworks do not follow the conventions from which the routes of other libraries are recognized.
type FrameworkRole int

// The roles that a name can have.
const (
	NoFrameworkRole      FrameworkRole = iota
	RequestType                        // holds the request
	ResponseType                       // writes the response
	PrefixedRouterType                 // a router whose method Path sets the prefix of all its routes
	HandlerSetter                      // a method that completes a route with its handler
	BodyDecoder                        // a method of the request that decodes the body into its argument
	HeaderGetter                       // a method of the request that returns a header
	QueryParameterBinder               // a function of (style, explode, required, name, query, target)
	OperationRegistrar                 // a function of (api, operation or path, handler), whose handler takes an input struct
	OperationGroup                     // a function of (api, prefix)
	APIAdapter                         // a function that returns the API for a router among its arguments
	DecodedBodyField                   // the field of an input struct that holds the decoded body
	RawBodyField                       // the field of an input struct that holds the bytes of the body
)

var frameworkRoles = map[string]FrameworkRole{
	"restful.Request": RequestType, "restful.Response": ResponseType, "restful.WebService": PrefixedRouterType,
	"To": HandlerSetter, "ReadEntity": BodyDecoder, "HeaderParameter": HeaderGetter,

	"huma.Context": RequestType, "huma.NewGroup": OperationGroup, "huma.DefaultConfig": NoFrameworkRole, "huma.NewAPI": APIAdapter,
	"Body": DecodedBodyField, "RawBody": RawBodyField,
}

// RoleInFramework returns the role of a type or function, given as package.Name, or of a method or field, given by its
// name alone.
func RoleInFramework(name string) FrameworkRole {
	role, listed := frameworkRoles[name]
	switch pkg, member, qualified := strings.Cut(name, "."); {
	case listed || !qualified:
		return role
	case pkg == "huma":
		return OperationRegistrar
	case strings.Contains(pkg, "huma"): // such as humachi
		return APIAdapter
	case strings.HasPrefix(member, "BindQueryParameter"):
		return QueryParameterBinder
	}
	return NoFrameworkRole
}

// IsRouterMethodName reports whether a function of the program that is called with a path and a handler may be the
// registration method of a custom router, although it is not named after an HTTP method.
func IsRouterMethodName(name string) bool { return strings.Contains(strings.ToLower(name), "route") }

// PrefixSource describes how a library call deals with the default of a setting, which may be the prefix of routes.
type PrefixSource int

// The kinds of such calls. A default is the last argument but one of a flag's definition.
const (
	NoPrefixSource   PrefixSource = iota
	PrefixFlagVar                 // flag.StringVar(&variable, name, default, usage)
	PrefixFlag                    // flag.String(name, default, usage)
	PrefixDefault                 // viper.SetDefault(key, default)
	PrefixLookup                  // viper.GetString(key)
	PrefixFirstOfAll              // cmp.Or(os.Getenv(name), default)
)

// ClassifyPrefixSource returns the kind of a library call with the given number of arguments. pkg is "" for a method.
func ClassifyPrefixSource(pkg, function string, args int) PrefixSource {
	switch name := strings.TrimSuffix(function, "P"); { // pflag's variants also take a shorthand
	case name == "StringVar" && args >= 4:
		return PrefixFlagVar
	case name == "String" && args >= 3:
		return PrefixFlag
	case name == "SetDefault" && args == 2:
		return PrefixDefault
	case name == "GetString", name == "String" && pkg == "" && args == 1:
		return PrefixLookup
	case pkg == "cmp" && name == "Or":
		return PrefixFirstOfAll
	}
	return NoPrefixSource
}

// PrefixInTags returns the default that the tags of a field in a configuration struct specify.
func PrefixInTags(tags reflect.StructTag) (value string, found bool) {
	for _, key := range []string{"default", "envDefault", "env-default"} {
		if value, found = tags.Lookup(key); found {
			break
		}
	}
	return value, found
}
