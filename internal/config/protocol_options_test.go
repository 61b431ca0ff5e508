package config

import (
	"fmt"
	"strings"
	"testing"
)

func TestAnOptionIsNotedOnlyOnAConnectorThatDoesNotServeItsProtocol(t *testing.T) {
	for uri, noted := range map[string]bool{
		"stomp://h:1?transport.maxDataLength=4096":             false,
		"mqtt+nio://h:1?transport.maxFrameSize=4096":           false,
		"mqtt://h:1?transport.connectAttemptTimeout=4096":      false,
		"amqp://h:1?transport.wireFormat.idleTimeout=4096":     false,
		"auto://h:1?transport.wireFormat.maxAmqpFrameSize=999": false,
		"tcp://h:1?transport.maxFrameSize=4096":                true,
		"stomp://h:1?transport.wireFormat.maxFrameSize=4096":   true,
	} {
		c, err := Parse("a.xml", []byte(`<broker><transportConnectors><transportConnector uri="`+uri+
			`"/></transportConnectors></broker>`), Options{})
		if err != nil {
			t.Fatal(err)
		}
		notices, kept := fmt.Sprint(c.Notices), c.Broker().Transports[0].URI.Options
		if strings.Contains(notices, "option") != noted || len(kept) != 1 {
			t.Errorf("%s: %s", uri, notices)
		}
	}
}
