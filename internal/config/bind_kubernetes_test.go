package config

import (
	"html"
	"strings"
	"testing"
	"time"

	"hopwire/internal/netio/discovery"
)

func TestKubernetesURIsUseTheDNSOrSayWhyNot(t *testing.T) {
	for uri, want := range map[string]struct{ name, port, scheme, why string }{
		"kube://mq:61616/?transportType=tcp&queryInterval=30": {name: "mq", port: "61616"},
		"kube://mq:61617/?transportType=ssl":                  {name: "mq", port: "61617", scheme: "ssl"},
		"kube://mq?minConnectTime=soon":                       {name: "mq", port: "61616"},
		"k8s://shop?podLabelKey=app&podLabelValue=mq":         {name: "mq.shop.svc", port: "61616"},

		"kube://mq?transportType=udp":         {why: "other than tcp and ssl"},
		"kube://mq:0":                         {why: "no valid port"},
		"k8s://shop?podLabelKey=app":          {why: "needs a namespace, and a podLabelValue"},
		"k8s://shop?podLabelValue=mq.example": {why: "can name a Service"},
		"k8s://shop?podLabelValue=mq&port=1":  {why: "option port of k8s: is not supported"},
	} {
		c, err := Parse("a.xml", []byte(`<broker brokerName="a" `+
			`xmlns="http://activemq.apache.org/schema/core">`+
			`<networkConnectors><networkConnector uri="`+html.EscapeString(uri)+`"/>`+
			`</networkConnectors></broker>`), Options{})
		if err != nil {
			t.Errorf("%s: %v", uri, err)
			continue
		}
		b := c.Broker()
		if want.why != "" {
			if len(b.Unserved) != 1 || !strings.Contains(b.Unserved[0].Why, want.why) {
				t.Errorf("%s: %+v, want %q", uri, b.Unserved, want.why)
			}
			continue
		}
		agent := discovery.DNS{Name: want.name, Port: want.port, Scheme: want.scheme,
			Interval: 5 * time.Second}
		if len(b.Networks) != 1 || b.Networks[0].Agent != agent {
			t.Errorf("%s: %+v %+v, want %+v", uri, b.Networks, b.Unserved, agent)
		}
		if len(c.Notices) == 0 || !strings.Contains(c.Notices[0].String(), "headless") {
			t.Errorf("%s: the notices are %v", uri, c.Notices)
		}
	}
}
