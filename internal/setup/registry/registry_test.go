package registry

import (
	"testing"

	"hopwire/internal/config/schema"
)

func TestASchemeHasAProtocolExactlyIfTheSchemaSupportsIt(t *testing.T) {
	supported := 0
	for _, s := range schema.Schemes() {
		want := s.Status == schema.Supported && s.Bind
		if _, err := Protocol(s.Name); (err == nil) != want {
			t.Errorf("%s: supported by the schema: %t; in the registry: %v", s.Name, want, err)
		}
		if want {
			supported++
		}
	}
	if supported != len(protocols) {
		t.Errorf("the schema supports %d schemes, the registry has %d", supported, len(protocols))
	}
}
