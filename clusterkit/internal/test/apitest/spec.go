// Package apitest checks the responses of a node against openapi.json, and reads its metrics. Only tests
// import it.
package apitest

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/httpapi"
)

// Spec is openapi.json, or a part of it.
type Spec map[string]any

// APISpec returns the whole of openapi.json.
var APISpec = sync.OnceValue(func() Spec {
	var s Spec
	if err := json.Unmarshal(httpapi.OpenAPI, &s); err != nil {
		panic(err)
	}
	return s
})

// At returns the part under these keys, or nil if there is none. It follows
// references.
func (s Spec) At(keys ...string) Spec {
	for _, key := range keys {
		next, _ := s.resolved()[key].(map[string]any)
		s = next
	}
	return s.resolved()
}

func (s Spec) resolved() Spec {
	ref, ok := s["$ref"].(string)
	if !ok {
		return s
	}
	keys := strings.Split(strings.TrimPrefix(ref, "#/"), "/")
	target := APISpec().At(keys...)
	if target == nil {
		panic("openapi.json refers to " + ref + ", which is not there")
	}
	return target
}

// operation returns the description of a request, or nil if there is none.
func operation(method, path string) Spec {
	if method == http.MethodHead {
		method = http.MethodGet
	}
	var found Spec
	best := -1
	for template := range APISpec().At("paths") {
		if literal, ok := fits(template, path); ok && literal > best {
			best, found = literal, APISpec().At("paths", template, strings.ToLower(method))
		}
	}
	return found
}

// fits reports whether the path matches the template, and how many of its
// segments match literally.
func fits(template, path string) (literal int, ok bool) {
	want, got := strings.Split(template, "/"), strings.Split(path, "/")
	for i, part := range want {
		switch {
		case len(want) != len(got):
			return 0, false
		case part == got[i]:
			literal++
		case !strings.HasPrefix(part, "{") || got[i] == "":
			return 0, false
		}
	}
	return literal, true
}

// checkAnswer returns an error if the response does not match openapi.json.
func checkAnswer(method, path string, resp *http.Response, body []byte) error {
	path, _, _ = strings.Cut(path, "?")
	op := operation(method, path)
	schema := Spec{"$ref": "#/components/schemas/Error"}
	switch {
	case op == nil && (resp.StatusCode == http.StatusNotFound || resp.StatusCode == http.StatusMethodNotAllowed):
	case op == nil:
		return errors.New("there is no such operation")
	default:
		answer := op.At("responses", strconv.Itoa(resp.StatusCode))
		if answer == nil {
			return fmt.Errorf("status %d is not documented", resp.StatusCode)
		}
		for name := range answer.At("headers") {
			if resp.Header.Get(name) == "" {
				return fmt.Errorf("there is no header %s", name)
			}
		}
		content := answer.At("content")
		if method == http.MethodHead || content == nil {
			if len(body) > 0 {
				return fmt.Errorf("there is a body: %s", body)
			}
			return nil
		}
		kind, _, _ := strings.Cut(resp.Header.Get("Content-Type"), ";")
		if content[kind] == nil {
			return fmt.Errorf("content type %q is not documented", kind)
		}
		if kind != "application/json" {
			return nil
		}
		schema = content.At("application/json", "schema")
	}
	var value any
	if err := json.Unmarshal(body, &value); err != nil {
		return err
	}
	return errors.Join(schema.Check("body", value)...)
}

// Check returns the differences between the value and the schema. It supports
// the keywords that openapi.json uses, and fails for others.
func (s Spec) Check(at string, value any) (errs []error) {
	s = s.resolved()
	fail := func(format string, args ...any) { errs = append(errs, fmt.Errorf(at+": "+format, args...)) }
	for _, keyword := range slices.Sorted(maps.Keys(s)) {
		argument := s[keyword]
		switch keyword {
		case "description", "examples", "default", "required", "properties", "additionalProperties", "items", "format":
		case "type":
			if !hasType(value, argument.(string)) {
				fail("%v is no %v", value, argument)
			}
		case "enum":
			if !slices.Contains(argument.([]any), value) {
				fail("%v is none of %v", value, argument)
			}
		case "minimum":
			if n, ok := value.(float64); ok && n < argument.(float64) {
				fail("%v is less than %v", value, argument)
			}
		case "maximum":
			if n, ok := value.(float64); ok && n > argument.(float64) {
				fail("%v is more than %v", value, argument)
			}
		case "anyOf":
			if !slices.ContainsFunc(argument.([]any), func(one any) bool {
				return len(Spec(one.(map[string]any)).Check(at, value)) == 0
			}) {
				fail("%v is none of the alternatives", value)
			}
			return errs
		default:
			fail("the schema has the keyword %s, which is not checked", keyword)
		}
	}
	switch value := value.(type) {
	case map[string]any:
		required, _ := s["required"].([]any)
		for _, name := range required {
			if _, ok := value[name.(string)]; !ok {
				fail("%s is missing", name)
			}
		}
		for name, field := range value {
			schema := s.At("properties", name)
			if schema == nil {
				schema = s.At("additionalProperties")
			}
			if schema == nil {
				if any, _ := s["additionalProperties"].(bool); !any {
					fail("%s is not documented", name)
				}
				continue
			}
			errs = append(errs, schema.Check(at+"."+name, field)...)
		}
	case []any:
		for i, item := range value {
			errs = append(errs, s.At("items").Check(fmt.Sprintf("%s[%d]", at, i), item)...)
		}
	}
	return errs
}

func hasType(value any, name string) bool {
	switch v := value.(type) {
	case nil:
		return name == "null"
	case string:
		return name == "string"
	case bool:
		return name == "boolean"
	case float64:
		return name == "number" || name == "integer" && v == float64(int64(v))
	case []any:
		return name == "array"
	case map[string]any:
		return name == "object"
	default:
		return false
	}
}
