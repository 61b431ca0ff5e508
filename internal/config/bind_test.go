package config

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"hopwire/internal/config/schema"
)

// A setting that is listed as supported must be read somewhere.
func TestSupportedSettingsAreBound(t *testing.T) {
	binders := sourceOf(t, "bind_*.go", "config.go", "reload.go")
	directory := sourceOf(t, "bind_ldap.go", "../security/ldap/*options.go",
		"../security/ldap/permissions_load.go")
	for _, e := range slices.Concat(schema.Elements(), schema.URIOptions()) {
		if slices.Contains([]string{"server", "client", "transport.", "wireFormat."}, e.Name) {
			continue // read by package transport, as a test of package hopwire shows
		}
		if e.Open || e.Status != schema.Supported {
			continue
		}
		source := binders
		if strings.HasSuffix(e.Name, "DAPAuthorizationMap") { // its attributes are passed on by name
			source = directory
		}
		for _, a := range e.Attributes {
			if a.Status == schema.Supported && !strings.Contains(source, `"`+a.Name+`"`) {
				t.Errorf("%s on <%s> is listed as supported but never read", a.Name, e.Name)
			}
		}
		for _, p := range e.Properties {
			if p.Status == schema.Supported && acts(p) && !strings.Contains(source,
				`"`+p.Name+`"`) {
				t.Errorf("<%s> in <%s> is listed as supported but never read", p.Name, e.Name)
			}
		}
	}
}

func sourceOf(t *testing.T, patterns ...string) string {
	var source strings.Builder
	for _, pattern := range patterns {
		files, err := filepath.Glob(pattern)
		if err != nil {
			t.Fatal(err)
		}
		for _, file := range files {
			data, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			source.Write(data)
		}
	}
	return source.String()
}

// acts reports whether a property may contain a supported element.
func acts(p schema.Property) bool {
	return slices.ContainsFunc(p.Elements, func(name string) bool {
		e := schema.ElementNamed(name)
		return e != nil && e.Status == schema.Supported &&
			(len(e.Attributes) > 0 || len(e.Properties) == 0 || slices.ContainsFunc(e.Properties, acts))
	})
}
