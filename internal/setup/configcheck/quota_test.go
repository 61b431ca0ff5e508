package configcheck

import (
	"slices"
	"testing"

	"hopwire/internal/config"
	"hopwire/test/kit/must"
)

// A start logs the findings of Broker.
func TestEachLimitOfAFilteredKahaDBIsReportedAsApplied(t *testing.T) {
	c := must.Get(config.Parse("f.xml", []byte(`<broker><persistenceAdapter><mKahaDB>
		<filteredPersistenceAdapters>
		<filteredKahaDB queue="a.>"><usage><storeUsage limit="1g"/></usage></filteredKahaDB>
		<filteredKahaDB queue="free"/>
		<filteredKahaDB perDestination="true">
		<usage><storeUsage percentLimit="50" total="100 mb"/></usage></filteredKahaDB>
		</filteredPersistenceAdapters></mKahaDB></persistenceAdapter></broker>`), config.Options{}))(t)
	var got []string
	for _, f := range Broker(c.Broker()) {
		if f.Rule == StoreLimit {
			got = append(got, f.Text)
		}
	}
	want := []string{"the limit of <filteredKahaDB> is applied (1.0 GiB for queue://a.> together)",
		"the limit of <filteredKahaDB> is applied (50.0 MiB for each other destination)"}
	if !slices.Equal(got, want) {
		t.Errorf("findings = %q, want %q", got, want)
	}
}
