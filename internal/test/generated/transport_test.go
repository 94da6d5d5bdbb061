package generated

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"
)

// operation is an operation of the OpenAPI description.
type operation struct {
	ID   string `yaml:"operationId"`
	Tags []string

	method, path string
	pattern      *regexp.Regexp // matches its paths, with a group for each parameter
	succeeded    int            // calls of the generated method with a 2xx response
}

// transport turns each HTTP request into a call of the generated client's typed method. A request that the generated
// types cannot express, such as one with malformed JSON, is sent directly, so that the cases after it stay valid.
type transport struct {
	operations        []*operation
	generated, direct int
}

func newTransport(t *testing.T) *transport {
	text, err := os.ReadFile("../../../httpnode/openapi.yaml")
	if err != nil {
		t.Fatal(err)
	}
	var description struct {
		Paths map[string]map[string]yaml.Node
	}
	if err := yaml.Unmarshal(text, &description); err != nil {
		t.Fatal(err)
	}
	tr, parameter := &transport{}, regexp.MustCompile(`\{\w+\}`)
	for path, item := range description.Paths {
		delete(item, "parameters")
		for method, node := range item {
			o := &operation{method: strings.ToUpper(method), path: path, pattern: regexp.MustCompile("^" + parameter.ReplaceAllString(path, "(.+)") + "$")}
			if err := node.Decode(o); err != nil {
				t.Fatal(err)
			}
			tr.operations = append(tr.operations, o)
		}
	}
	return tr
}

func (tr *transport) RoundTrip(r *http.Request) (*http.Response, error) {
	var body []byte
	if r.Body != nil {
		body, _ = io.ReadAll(r.Body) // it is in memory
	}
	client, err := NewClientWithResponses("http://" + r.URL.Host)
	if err != nil {
		return nil, err
	}
	for _, o := range tr.operations {
		match := o.pattern.FindStringSubmatch(r.URL.Path)
		if o.method != r.Method || match == nil || slices.Contains(withRawBody, o.ID) {
			continue
		}
		method := reflect.ValueOf(client).MethodByName(strings.ToUpper(o.ID[:1]) + o.ID[1:] + "WithResponse")
		if arguments, ok := argumentsFor(method.Type(), r, match[1:], body); ok {
			tr.generated++
			return o.call(method, arguments)
		}
	}
	tr.direct++
	r = r.Clone(r.Context())
	r.Body = io.NopCloser(bytes.NewReader(body))
	return http.DefaultTransport.RoundTrip(r)
}

// call calls a generated method, and checks that its typed result holds the whole body of the response.
func (o *operation) call(method reflect.Value, arguments []reflect.Value) (*http.Response, error) {
	results := method.Call(arguments)
	if err, _ := results[1].Interface().(error); err != nil {
		return nil, err
	}
	result := results[0].Elem()
	response, body := result.FieldByName("HTTPResponse").Interface().(*http.Response), result.FieldByName("Body").Bytes()
	typed := result.FieldByName(fmt.Sprint("JSON", response.StatusCode))
	if !typed.IsValid() || typed.IsNil() {
		return nil, fmt.Errorf("%s has no typed result for status %d: %.200s", o.ID, response.StatusCode, body)
	}
	again, err := json.Marshal(typed.Interface())
	if err != nil {
		return nil, err
	}
	var want, got map[string]json.RawMessage
	if err := errors.Join(json.Unmarshal(body, &want), json.Unmarshal(again, &got)); err != nil {
		return nil, err
	}
	for name, value := range want {
		if got[name] == nil && string(value) != "null" {
			return nil, fmt.Errorf("the typed result of %s lacks the field %q of %.200s", o.ID, name, body)
		}
	}
	if response.StatusCode < http.StatusMultipleChoices {
		o.succeeded++
	}
	response.Body = io.NopCloser(bytes.NewReader(body))
	return response, nil
}

// argumentsFor returns the arguments with which a generated method sends r, and reports whether there are any. After
// the context, such a method takes the parameters of the path, a struct of the other parameters, and the body.
func argumentsFor(method reflect.Type, r *http.Request, path []string, body []byte) (arguments []reflect.Value, ok bool) {
	query, err := url.ParseQuery(r.URL.RawQuery)
	header := r.Header.Clone()
	arguments, ok = []reflect.Value{reflect.ValueOf(r.Context())}, err == nil
	for i := 1; i < method.NumIn()-1; i++ {
		argument := reflect.New(method.In(i)).Elem()
		switch argument.Kind() {
		case reflect.String:
			argument.SetString(path[i-1])
			ok = ok && strings.Trim(path[i-1], ".") != "" // the client resolves the dot segments . and ..
		case reflect.Pointer:
			argument.Set(reflect.New(argument.Type().Elem()))
			ok = setParameters(argument.Elem(), query, header) && ok
		default:
			if len(body) == 0 && r.Method == http.MethodDelete {
				body = []byte("{}") // the generated method always sends its optional body
			}
			ok, body = ok && setJSON(argument, body), nil
		}
		arguments = append(arguments, argument)
	}
	return arguments, ok && len(query)+len(header)+len(body) == 0
}

// setParameters moves the query parameters and headers that the struct v has fields for into v. It reports whether
// their values fit the types of these fields.
func setParameters(v reflect.Value, query url.Values, header http.Header) bool {
	for field, value := range v.Fields() {
		name := jsonName(field)
		from := map[string][]string(query)
		if field.Tag.Get("form") == "" {
			from, name = header, http.CanonicalHeaderKey(name)
		}
		texts := from[name]
		delete(from, name)
		if isOptional := value.Kind() == reflect.Pointer; isOptional {
			if texts == nil {
				continue
			}
			value.Set(reflect.New(field.Type.Elem()))
			value = value.Elem()
		}
		switch {
		case texts == nil: // the generated method always sends a required parameter
			return false
		case value.Kind() == reflect.Slice:
			value.Set(reflect.ValueOf(texts))
		case len(texts) > 1:
			return false
		case value.Kind() == reflect.String:
			value.SetString(texts[0])
		case !setJSON(value, []byte(texts[0])):
			return false
		}
	}
	return true
}

// setJSON decodes text into v, and reports whether v can represent it. Unlike json.Unmarshal, it matches the names of
// fields exactly, and stores a value of any type as a json.RawMessage, which keeps its digits and its order.
func setJSON(v reflect.Value, text []byte) bool {
	_, decodesItself := v.Addr().Interface().(json.Unmarshaler)
	switch kind := v.Kind(); {
	case !json.Valid(text):
		return false
	case kind == reflect.Interface:
		v.Set(reflect.ValueOf(json.RawMessage(text)))
		return true
	case kind == reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		return setJSON(v.Elem(), text)
	case string(text) == "null":
		return false
	case kind == reflect.Slice:
		var items []json.RawMessage
		ok := json.Unmarshal(text, &items) == nil
		v.Set(reflect.MakeSlice(v.Type(), len(items), len(items)))
		for i, item := range items {
			ok = ok && setJSON(v.Index(i), item)
		}
		return ok
	case kind == reflect.Struct && !decodesItself:
		return setFields(v, text)
	default:
		return json.Unmarshal(text, v.Addr().Interface()) == nil
	}
}

// setFields is setJSON for a struct. The object must have all required fields, and none that is unknown or repeated.
func setFields(v reflect.Value, text []byte) bool {
	members, in := make(map[string]json.RawMessage), json.NewDecoder(bytes.NewReader(text))
	if first, _ := in.Token(); first != json.Delim('{') {
		return false
	}
	for in.More() {
		token, _ := in.Token() // text is valid JSON
		var member json.RawMessage
		if in.Decode(&member) != nil || members[token.(string)] != nil {
			return false
		}
		members[token.(string)] = member
	}
	for field, value := range v.Fields() {
		member, required := members[jsonName(field)], field.Type.Kind() != reflect.Pointer && !strings.HasSuffix(field.Tag.Get("json"), ",omitempty")
		if delete(members, jsonName(field)); (member != nil || required) && !setJSON(value, member) {
			return false
		}
	}
	return len(members) == 0
}

func jsonName(field reflect.StructField) string {
	name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
	return name
}
