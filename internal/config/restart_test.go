package config

import (
	"cmp"
	"fmt"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"

	"hopwire/internal/config/schema"
	"hopwire/internal/domain/policy"
)

// atOnce lists the settings of policyEntry that a running broker follows at once. Before you add
// one, make sure that nothing keeps a copy of it, or that Broker.ChangePolicies updates the copy.
// The other settings are listed in package policy.
var atOnce = strings.Fields(`queue topic tempQueue tempTopic destination
	producerFlowControl memoryLimit sendFailIfNoSpace sendFailIfNoSpaceAfterTimeout
	storeLimit cursorMemoryHighWaterMark storeUsageHighWaterMark
	expireMessagesPeriod strictOrderDispatch
	timeBeforeDispatchStarts consumersBeforeDispatchStarts enableAudit sendDuplicateFromStoreToDLQ
	gcInactiveDestinations inactiveTimeoutBeforeGC inactiveTimoutBeforeGC gcWithNetworkConsumers
	gcWithOnlyWildcardConsumers backlogWarningAge duplicateWindow duplicateIdProperty
	keepConsumed keepConsumedLimit
	sendReusedIdToDLQ deliverCopiedIds networkGroupOrder networkGroupStopWait networkPullWait
	advisoryForConsumed advisoryForDelivery advisoryForDispatched advisoryForDiscardingMessages
	advisoryForSlowConsumers advisoryForFastProducers advisdoryForFastProducers advisoryWhenFull
	sendAdvisoryIfNoConsumers includeBodyForAdvisory maxDestinations maxDeliveryAttempts
	deadLetterStrategy slowConsumerStrategy networkBridgeFilterFactory messageInterceptorStrategy`)

// changedEntries returns a policyEntry for each supported setting, in which that setting does not
// have its default.
func changedEntries() map[string]string {
	samples := map[string]string{"messageGroupMapFactoryType": "simple", "tempQueue": "true",
		"tempTopic": "true", "destination": `queue physicalName="other"`,
		"subscriptionRecoveryPolicy": "lastImageSubscriptionRecoveryPolicy",
		"deadLetterStrategy":         "discarding", "pendingQueuePolicy": "vmQueueCursor",
		"messageEvictionStrategy":        "oldestMessageWithLowestPriorityEvictionStrategy",
		"pendingDurableSubscriberPolicy": "vmDurableCursor",
		"messageGroupMapFactory":         "simpleMessageGroupMapFactory"}
	all := schema.Elements()
	el := all[slices.IndexFunc(all, func(e *schema.Element) bool { return e.Name == "policyEntry" })]
	entries := map[string]string{}
	for _, a := range el.Attributes {
		value := "7"
		if a.Type == schema.Bool {
			value = fmt.Sprint(a.DefaultAt(6) != "true")
		}
		if a.Status == schema.Supported {
			entries[a.Name] = fmt.Sprintf(`<policyEntry %s=%q/>`, a.Name, cmp.Or(samples[a.Name], value))
		}
	}
	for _, p := range el.Properties {
		if p.Status == schema.Supported {
			entries[p.Name] = fmt.Sprintf(`<policyEntry><%s><%s/></%[1]s></policyEntry>`, p.Name,
				cmp.Or(samples[p.Name], p.Elements[0]))
		}
	}
	return entries
}

func TestEachPolicySettingHasADocumentedEffectOnAReload(t *testing.T) {
	page, err := os.ReadFile("../../docs/operating/operations.md")
	if err != nil {
		t.Fatal(err)
	}
	bind := func(element string) *policy.Entry {
		c, err := parse(t, "", "<destinationPolicy><policyMap><defaultEntry>"+element+
			"</defaultEntry></policyMap></destinationPolicy>", Options{Compat: 6})
		if err != nil {
			t.Fatal(err)
		}
		return c.Broker().Policy.Default
	}
	rows := map[policy.Effect]string{policy.NewConsumers: "\n| to new consumers",
		policy.NewDestinations: "\n| to new destinations", policy.AfterRestart: "\n| after a restart"}
	plain := bind("<policyEntry/>")
	for name, element := range changedEntries() {
		e, decisions := bind(element), 0
		if slices.Contains(atOnce, name) {
			decisions++
		}
		for effect, start := range rows {
			delayed := policy.Delayed(effect, plain, e)
			_, row, _ := strings.Cut(string(page), start)
			row, _, _ = strings.Cut(row, "\n")
			if strings.Contains(row, "`"+name+"`") != (len(delayed) > 0) {
				t.Errorf("%s changes %v, and the manual's row %q disagrees", name, delayed, start)
			}
			if len(delayed) > 0 && !sameSettings(e.Keeping(effect, plain), plain) {
				t.Errorf("%s: only a part of it is delayed", name)
			}
			decisions += len(delayed)
		}
		if decisions != 1 {
			t.Errorf("%s has %d decisions about a reload; list it in atOnce or in package policy",
				name, decisions)
		}
	}
}

func TestEachChangeThatNeedsARestartIsNamed(t *testing.T) {
	const file = `<beans xmlns="http://www.springframework.org/schema/beans">
	<bean id="db" class="org.postgresql.ds.PGSimpleDataSource">
	  <property name="url" value="jdbc:postgresql://localhost/amq"/>
	  <property name="password" value="first-secret"/></bean>
	<broker xmlns="http://activemq.apache.org/schema/core" advisorySupport="true">
	<persistenceAdapter><jdbcPersistenceAdapter dataSource="#db"/></persistenceAdapter>
	<destinations><queue physicalName="q"/></destinations>
	<destinationPolicy><policyMap><defaultEntry><policyEntry memoryLimit="1mb"/></defaultEntry>
	</policyMap></destinationPolicy>
	<systemUsage><systemUsage><memoryUsage><memoryUsage limit="64mb"/></memoryUsage></systemUsage>
	</systemUsage>
	<plugins><runtimeConfigurationPlugin checkPeriod="1000"/><simpleAuthenticationPlugin><users>
	<authenticationUser username="ann" password="x" groups="g"/></users></simpleAuthenticationPlugin>
	</plugins>
	<transportConnectors><transportConnector name="ow" uri="tcp://localhost:61616"/>
	</transportConnectors></broker></beans>`
	read := func(text string) *Config {
		c, err := Parse("activemq.xml", []byte(text), Options{})
		if err != nil {
			t.Fatal(err)
		}
		return c
	}
	for _, c := range []struct{ edits, want []string }{
		{[]string{"<bean ", "\n\n<bean ", "1mb", "2mb", `"q"`, `"r"`, "ann", "bob"}, nil},
		{[]string{`"true"`, `"false"`, "64mb", "1gb"},
			[]string{"advisorySupport", "systemUsage/memoryUsage/limit"}},
		{[]string{"61616", "61617"}, []string{"transportConnectors/transportConnector[ow]/uri"}},
		{[]string{"</plugins>", "<statisticsBrokerPlugin/></plugins>", "ann", "bob", "1000", "500"},
			[]string{"plugins/runtimeConfigurationPlugin/checkPeriod", "plugins/statisticsBrokerPlugin"}},
		{[]string{"first-secret", "second-secret"},
			[]string{"persistenceAdapter/jdbcPersistenceAdapter/dataSource/password"}},
		{[]string{"/amq", "/amq?sslmode=require"},
			[]string{"persistenceAdapter/jdbcPersistenceAdapter/dataSource/sslmode"}},
	} {
		got := read(file).NeedRestart(read(strings.NewReplacer(c.edits...).Replace(file)))
		if !reflect.DeepEqual(got, c.want) {
			t.Errorf("after the edits %q: got %q, want %q", c.edits, got, c.want)
		}
	}
	a, b := read(file), read(file)
	a.Web, b.Web = &Web{Admins: []string{"ops"}}, &Web{Pos: Pos{Line: 7}, Admins: []string{"ops"}}
	moved := a.NeedRestart(b)
	b.Web.Admins[0] = "admins"
	if got := fmt.Sprint(moved, a.NeedRestart(b)); got != "[] [the web server]" {
		t.Errorf("for a web server that has moved, and then changed: %s", got)
	}
}

func TestANewListOfMembersNeedsNoRestart(t *testing.T) {
	read := func(attributes string) *Config {
		c, err := parse(t, "", `<persistenceAdapter><replicatedStore bind="tcp://127.0.0.1:1" `+
			attributes+`/></persistenceAdapter>`, Options{})
		if err != nil {
			t.Fatal(err)
		}
		return c
	}
	got := read(`members="127.0.0.1:1"`).
		NeedRestart(read(`members="127.0.0.1:1,127.0.0.1:2" learners="127.0.0.1:3" weight="2"`))
	if want := []string{"persistenceAdapter/replicatedStore/weight"}; !slices.Equal(got, want) {
		t.Errorf("a restart is needed for %q, want %q", got, want)
	}
}
