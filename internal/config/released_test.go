package config

import (
	"fmt"
	"strings"
	"testing"
)

// The last release starts on the files of these tests, so this one must, unless that is unsafe.

func TestAnOptionThatOnceHadNoEffectMayBeOutOfRange(t *testing.T) {
	for _, uri := range []string{
		"tcp://h:1?transport.maxFrameSize=0",
		"mqtt://h:1?transport.maxFrameSize=-1",
		"stomp://h:1?transport.maxDataLength=0",
		"stomp://h:1?transport.connectAttemptTimeout=9999999999",
		"mqtt://h:1?wireFormat.connectAttemptTimeout=9999999999",
		"amqp://h:1?transport.wireFormat.maxFrameSize=0",
		"amqp://h:1?wireFormat.idelTimeout=9999999999",
	} {
		c, err := Parse("a.xml", []byte(`<broker><transportConnectors><transportConnector uri="`+uri+
			`"/></transportConnectors></broker>`), Options{})
		if err != nil {
			t.Errorf("%s: %v", uri, err)
			continue
		}
		kept := c.Broker().Transports[0].URI.Options
		if !strings.Contains(fmt.Sprint(c.Notices), "the option has no effect") || len(kept) > 0 {
			t.Errorf("%s keeps %v, with the notices %v", uri, kept, c.Notices)
		}
	}
}

func TestTextInPlaceOfElementsIsRefusedOnlyWhereARestrictionMayBeMissing(t *testing.T) {
	inBridge := func(text string) string {
		return `<networkConnectors><networkConnector uri="static:(tcp://h:1)">` + text +
			`</networkConnector></networkConnectors>`
	}
	parse := func(inside string) (*Config, error) {
		return Parse("a.xml", []byte("<broker>"+inside+"</broker>"), Options{})
	}
	for _, inside := range []string{
		`<networkConnectors>@PEERS@</networkConnectors>`,
		`<plugins/><destinations>none</destinations>`,
		`<destinations>{{ more }}<queue physicalName="q"/></destinations>`,
		`<destinationPolicy><policyMap>%POLICIES%</policyMap></destinationPolicy>`,
	} {
		c, err := parse(inside)
		if err != nil || !strings.Contains(fmt.Sprint(c.Notices), "loose text") {
			t.Errorf("%s is not accepted with a warning: %v", inside, err)
		}
	}
	for _, inside := range []string{
		`@PLUGINS@`,
		`<plugins><simpleAuthenticationPlugin>@USERS@</simpleAuthenticationPlugin></plugins>`,
		`<sslContext>@KEYS@</sslContext>`,
		inBridge(`@LISTS@`),
		inBridge(`<excludedDestinations>SECRETS</excludedDestinations>`),
	} {
		if _, err := parse(inside); !strings.Contains(fmt.Sprint(err), "takes only elements") {
			t.Errorf("%s: %v", inside, err)
		}
	}
}
