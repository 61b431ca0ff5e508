package cli

import (
	"regexp"
	"testing"
)

func TestAdviceForAnAddressThatAsksForTLSKeepsTLS(t *testing.T) {
	t.Parallel()
	for uri, want := range map[string]string{
		"ws+ssl://h:1": "wss://", "ws+nio+ssl://h:1": "wss://", "amqp+ws+ssl://h:1": "amqp+wss://",
		"amqps://h:1": "amqp+ssl://", "mqtts://h:1": "mqtt+ssl://", "stomp+tls://h:1": "stomp+ssl://",
		"tls://h:1": "ssl", "tcp+ssl://h:1": "ssl", "ssl://h:99999": "ssl://",
	} {
		expect(t, exitUsage, `(use|mean) [a-z+]*`+regexp.QuoteMeta(want),
			"check", simFile(t, "m.xml", `<broker><transportConnectors><transportConnector uri="`+uri+
				`"/></transportConnectors></broker>`))
	}
}

func TestCheckRecognisesAFileOfArtemis(t *testing.T) {
	t.Parallel()
	expect(t, exitUsage, `Artemis, which Hopwire does not read`, "check", simFile(t, "broker.xml",
		`<configuration xmlns="urn:activemq"><core xmlns="urn:activemq:core"/></configuration>`))
}
