package console

import (
	"encoding/json"
	"flag"
	"fmt"
	"maps"
	"net/http"
	"path"
	"slices"
	"strings"
	"testing"

	"hopwire/internal/web/api"
	"hopwire/test/kit/golden"
)

var update = flag.Bool("update", false, "rewrite the console's types of the API")

// schema is the part of JSON Schema that the API uses.
type schema struct {
	Ref        string `json:"$ref"`
	Type       string
	Items      *schema
	Properties map[string]*schema
	Required   []string
}

type content struct {
	Content map[string]struct{ Schema *schema }
}

func (c content) json() *schema { return c.Content["application/json"].Schema }

type operation struct {
	Parameters []struct {
		Name     string
		Required bool
		Schema   *schema
	}
	RequestBody content
	Responses   map[string]content
}

type document struct {
	Paths      map[string]map[string]operation
	Components struct{ Schemas map[string]*schema }
}

// typeScript returns the TypeScript type of a schema.
func (s *schema) typeScript() string {
	switch {
	case s.Ref != "":
		return path.Base(s.Ref)
	case s.Type == "integer":
		return "number"
	case s.Type == "array":
		return s.Items.typeScript() + "[]"
	case s.Type == "object":
		return "{ " + strings.Join(s.fields(), " ") + " }"
	case s.Type == "":
		return "unknown"
	}
	return s.Type
}

func (s *schema) fields() (lines []string) {
	for _, name := range slices.Sorted(maps.Keys(s.Properties)) {
		optional := "?"
		if slices.Contains(s.Required, name) {
			optional = ""
		}
		lines = append(lines, fmt.Sprintf("%s%s: %s;", name, optional, s.Properties[name].typeScript()))
	}
	return lines
}

// request returns the operation's body, or else its query parameters as one object.
func (o *operation) request() *schema {
	if body := o.RequestBody.json(); body != nil {
		return body
	}
	s := &schema{Type: "object", Properties: map[string]*schema{}}
	for _, p := range o.Parameters {
		s.Properties[p.Name] = p.Schema
		if p.Required {
			s.Required = append(s.Required, p.Name)
		}
	}
	return s
}

// operations returns a line for each path that answers the method with JSON.
func (d *document) operations(method string) (lines []string) {
	for _, p := range slices.Sorted(maps.Keys(d.Paths)) {
		if o := d.Paths[p][method]; o.Responses["200"].json() != nil {
			lines = append(lines, fmt.Sprintf("%q: {\n    request: %s;\n    response: %s;\n  };", p[1:],
				o.request().typeScript(), o.Responses["200"].json().typeScript()))
		}
	}
	return lines
}

// The console's type check then finds every use of a path, parameter or field that has changed.
func TestTheConsolesTypesAreThoseOfTheOpenAPIDocument(t *testing.T) {
	var d document
	response := ask(api.New(nil), http.MethodGet, api.Prefix+"/openapi.json")
	if err := json.NewDecoder(response.Body).Decode(&d); err != nil {
		t.Fatal(err)
	}
	var text strings.Builder
	text.WriteString("// Generated from the OpenAPI document:" +
		" go test ./internal/web/console -update\n")
	declare := func(name string, lines []string) {
		fmt.Fprintf(&text, "\nexport interface %s {\n", name)
		for _, line := range lines {
			fmt.Fprintf(&text, "  %s\n", line)
		}
		text.WriteString("}\n")
	}
	declare("Queries", d.operations("get"))
	declare("Changes", d.operations("post"))
	for _, name := range slices.Sorted(maps.Keys(d.Components.Schemas)) {
		declare(name, d.Components.Schemas[name].fields())
	}
	golden.Page(t, "../../../console/src/api/schema.ts", text.String(), *update)
}
