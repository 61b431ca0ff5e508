package registry

import (
	"testing"

	"hopwire/internal/config"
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

func TestEveryConfigurationSelectsARegisteredStore(t *testing.T) {
	adapter := func(element string) string {
		return "<broker><persistenceAdapter><" + element + "/></persistenceAdapter></broker>"
	}
	for text, want := range map[string]config.Adapter{
		`<broker/>`:                         config.KahaDB,
		`<broker persistent="false"/>`:      config.MemoryAdapter,
		adapter("kahaDB"):                   config.KahaDB,
		adapter("memoryPersistenceAdapter"): config.MemoryAdapter,
	} {
		c, err := config.Parse("a.xml", []byte(text), config.Options{})
		if err != nil {
			t.Fatal(err)
		}
		got := c.Broker().Persistence.Adapter()
		if _, err := Store(got); got != want || err != nil {
			t.Errorf("%s selects %s (%v), want %s", text, got, err, want)
		}
	}
	if _, err := Store("levelDB"); err == nil {
		t.Error("an unknown adapter has a store")
	}
}
