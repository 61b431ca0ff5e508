package config

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

func parseFilters(t *testing.T, filters string) *Config {
	t.Helper()
	c, err := parse(t, "", `<persistenceAdapter><mKahaDB applyUsage="true">
		<filteredPersistenceAdapters>`+filters+`</filteredPersistenceAdapters>
		</mKahaDB></persistenceAdapter>`, Options{})
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func hasNotice(c *Config, text string) bool {
	return slices.ContainsFunc(c.Notices,
		func(n Notice) bool { return strings.Contains(n.Message(), text) })
}

const oneKiB = `<usage><storeUsage limit="1k"/></usage>`

func TestTheLimitOfAFilteredKahaDBIsReadInEachSpelling(t *testing.T) {
	for filter, want := range map[string]string{
		`<filteredKahaDB queue="a.>">` + oneKiB + `<persistenceAdapter><kahaDB unknown="1"/>
			</persistenceAdapter></filteredKahaDB>`: "a.> false 1024 0",
		`<filteredKahaDB perDestination="true">` + oneKiB + `</filteredKahaDB>`: " true 1024 0",
		`<filteredKahaDB><destination><topic physicalName="t"/></destination>
			<usage><storeUsage percentLimit="5"/></usage></filteredKahaDB>`: "t false 0 5",
		`<filteredKahaDB topic="t"><usage><storeUsage/></usage></filteredKahaDB>`: "t false 0 0",
		`<bean xmlns="http://www.springframework.org/schema/beans"
			class="org.apache.activemq.store.kahadb.FilteredKahaDBPersistenceAdapter">
			<property name="queue" value="q"/><property name="usage">
			<bean class="org.apache.activemq.usage.StoreUsage"><property name="limit" value="7"/></bean>
			</property></bean>`: "q false 7 0",
	} {
		var got string
		for _, f := range parseFilters(t, filter).Broker().Persistence.Filters {
			got += fmt.Sprintf("%s %v %d %d", f.Destination.Name, f.PerDestination, f.Limit.Bytes,
				f.Limit.Percent)
		}
		if got != want {
			t.Errorf("%s\nis read as %q, want %q", filter, got, want)
		}
	}
}

// Earlier releases ignored the limit, so it must not begin to block producers with an upgrade.
func TestTheLimitOfAFilteredKahaDBAppliesOnlyOnRequest(t *testing.T) {
	c, err := parse(t, "", `<persistenceAdapter><mKahaDB><filteredPersistenceAdapters>
		<filteredKahaDB>`+oneKiB+`</filteredKahaDB>
		</filteredPersistenceAdapters></mKahaDB></persistenceAdapter>`, Options{})
	if err != nil {
		t.Fatal(err)
	}
	if got := c.Broker().Persistence.Filters; got != nil || !hasNotice(c, `add applyUsage="true"`) {
		t.Errorf("filters = %v and notices = %v, want none and the setting", got, c.Notices)
	}
}

func TestAMistakeInAFilteredKahaDBIsAWarningAndNoLimitApplies(t *testing.T) {
	for _, filter := range []string{
		`<filteredKahaDB queue="a"><usage><storeUsage limit="much"/></usage></filteredKahaDB>`,
		`<filteredKahaDB queue="${undefined}"/>`,
		`<filteredKahaDB queue="a" usage="#missing"/>`,
		`<filteredKahaDB queue="a" perDestination="perhaps"/>`,
		`<filterdKahaDB queue="a"/>`,
	} {
		c := parseFilters(t, filter+`<filteredKahaDB>`+oneKiB+`</filteredKahaDB>`)
		if got := c.Broker().Persistence.Filters; got != nil ||
			!hasNotice(c, "no limit of a <filteredKahaDB> is applied") {
			t.Errorf("%s: filters = %v and notices = %v, want none and a warning", filter, got, c.Notices)
		}
	}
}

func TestAChangedLimitOfAFilteredKahaDBNeedsARestart(t *testing.T) {
	filter := `<filteredKahaDB>` + oneKiB + `</filteredKahaDB>`
	before := parseFilters(t, filter)
	if names := before.NeedRestart(parseFilters(t, "\n"+filter)); names != nil {
		t.Errorf("a moved filter needs a restart for %q", names)
	}
	after := parseFilters(t, strings.Replace(filter, "1k", "2k", 1))
	if names := before.NeedRestart(after); !slices.Equal(names, []string{"<filteredKahaDB>"}) {
		t.Errorf("a restart is needed for %q, want the filter", names)
	}
}

func TestAStoreLimitWithoutAStoreIsReported(t *testing.T) {
	c, err := parse(t, `persistent="false"`, `<destinationPolicy><policyMap><defaultEntry>
		<policyEntry storeLimit="1 mb"/></defaultEntry></policyMap></destinationPolicy>`, Options{})
	if err != nil {
		t.Fatal(err)
	}
	if !hasNotice(c, "storeLimit is set on a broker without a store") {
		t.Errorf("notices = %v, want one about storeLimit", c.Notices)
	}
}
