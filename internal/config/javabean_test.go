package config

import (
	"strings"
	"testing"
)

func TestAMisspeltAccessPropertyOfABeanRefusesTheStart(t *testing.T) {
	const broker = `<beans><bean class="org.apache.activemq.broker.BrokerService">`
	for text, fix := range map[string]string{
		broker + `<property name="plugin"><simpleAuthenticationPlugin/></property></bean></beans>`: "" +
			"did you mean plugins?",
		`<broker><plugins><simpleAuthenticationPlugin/><authorizationPlugin><map>
			<bean class="org.apache.activemq.security.DefaultAuthorizationMap">
			<property name="tempDestinationAuthorizationEntri"><tempDestinationAuthorizationEntry/>
			</property></bean></map></authorizationPlugin></plugins></broker>`: "" +
			"did you mean tempDestinationAuthorizationEntry?",
		broker + `<property name="colour" value="red"/></bean></beans>`: "",
	} {
		c, err := Parse("activemq.xml", []byte(text), Options{})
		if err != nil {
			t.Fatalf("%s: %v", text, err)
		}
		got := ""
		for _, n := range c.Refusals(false, true) {
			got += n.Fix
		}
		if got != fix {
			t.Errorf("%s: refused with %q, want %q", text, got, fix)
		}
	}
}

func TestABeanThatInheritsFromItsOuterBeanIsAProblem(t *testing.T) {
	const text = `<beans><bean id="x" abstract="true"
		class="org.apache.activemq.broker.region.policy.RetainedMessageSubscriptionRecoveryPolicy">
		<property name="wrapped"><bean parent="x"/></property></bean>
		<broker><destinationPolicy><policyMap><policyEntries><policyEntry topic=">">
		<subscriptionRecoveryPolicy><bean parent="x"/></subscriptionRecoveryPolicy>
		</policyEntry></policyEntries></policyMap></destinationPolicy></broker></beans>`
	_, err := Parse("activemq.xml", []byte(text), Options{})
	if err == nil || !strings.Contains(err.Error(), "inherits from a bean that contains it") {
		t.Errorf("got %v", err)
	}
}
