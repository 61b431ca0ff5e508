package config

import (
	"strings"
	"testing"
)

func parseAmazon(t *testing.T, attributes, inside string, o Options) *Broker {
	t.Helper()
	c, err := Parse("f.xml", []byte(`<broker xmlns="http://activemq.apache.org/schema/core" `+
		attributes+">"+inside+"</broker>"), o)
	if err != nil {
		t.Fatal(err)
	}
	return c.Broker()
}

func amazonUsers(attributes string) string {
	return `<plugins><simpleAuthenticationPlugin ` + attributes + `><users><authenticationUser ` +
		`username="mesh" password="secret" groups="g"/></users></simpleAuthenticationPlugin></plugins>`
}

func TestAmazonMQsListenersReachTheNetworkOnlyWithALoginAndTLS(t *testing.T) {
	const (
		keys  = `<sslContext><sslContext keyStore="file:/k.p12"/></sslContext>`
		named = `<transportConnectors><transportConnector name="openwire"/></transportConnectors>`
		plain = "tcp://127.0.0.1:61617 amqp://127.0.0.1:5671 stomp://127.0.0.1:61614 " +
			"mqtt://127.0.0.1:8883"
		local = "ssl://127.0.0.1:61617 amqp+ssl://127.0.0.1:5671 stomp+ssl://127.0.0.1:61614 " +
			"mqtt+ssl://127.0.0.1:8883"
	)
	open := strings.ReplaceAll(local, "127.0.0.1", "0.0.0.0") + " wss://0.0.0.0:61619"
	for _, c := range []struct {
		attributes, inside string
		hasLogin           bool
		want               string
	}{
		{"", "", false, plain},
		{`brokerName="a"`, named, false, plain},
		{"", amazonUsers(""), false, plain + " ws://127.0.0.1:61619"},
		{"", keys, false, local},
		{"", keys + amazonUsers(`anonymousAccessAllowed="true"`), false, local},
		{"", keys + amazonUsers(`anonymousAccessAllowed="true"`), true, local},
		{"", keys + amazonUsers(""), false, open},
		{"", keys, true, open},
		// These are not Amazon MQ's.
		{`brokerName="a"`, "", false, ""},
		{`persistent="false"`, "", false, ""},
		{"", `<transportConnectors><transportConnector name="openwire"/><transportConnector ` +
			`uri="tcp://h:1"/></transportConnectors>`, false, "tcp://h:1"},
	} {
		var got []string
		b := parseAmazon(t, c.attributes, c.inside, Options{HasLogin: c.hasLogin})
		for _, l := range b.Transports {
			got = append(got, l.URI.String())
		}
		if strings.Join(got, " ") != c.want {
			t.Errorf("%+v: %v", c, got)
		}
	}
}

func TestAmazonMQsConnectorsKeepTheirSettingsAndGetAPassword(t *testing.T) {
	b := parseAmazon(t, "", amazonUsers("")+`<transportConnectors><transportConnector `+
		`name="openwire" updateClusterClients="true"/></transportConnectors><networkConnectors>`+
		`<networkConnector name="n" userName="mesh" uri="static:(ssl://b:61617)"/></networkConnectors>`,
		Options{})
	if b.Transports[0].Cluster == nil || b.Transports[1].Cluster != nil {
		t.Errorf("updateClusterClients applies to %+v and %+v", b.Transports[0], b.Transports[1])
	}
	if got := b.Networks[0].Password; got != "secret" {
		t.Errorf("the bridge's password is %q", got)
	}
}
