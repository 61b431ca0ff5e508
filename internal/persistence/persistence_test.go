package persistence

import (
	"testing"

	"hopwire/internal/config"
)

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
		if _, err := OpenerOf(got); got != want || err != nil {
			t.Errorf("%s selects %s (%v), want %s", text, got, err, want)
		}
	}
	if _, err := OpenerOf("levelDB"); err == nil {
		t.Error("an unknown adapter has a store")
	}
}
