package interop

import (
	"strings"
	"testing"

	"hopwire/test/interop/broker"
	"hopwire/test/interop/jms"
	"hopwire/test/kit/need"
)

const filteredLimits = `
<beans xmlns="http://www.springframework.org/schema/beans"
  xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
  xsi:schemaLocation="http://www.springframework.org/schema/beans
  http://www.springframework.org/schema/beans/spring-beans.xsd
  http://activemq.apache.org/schema/core http://activemq.apache.org/schema/core/activemq-core.xsd">
<broker xmlns="http://activemq.apache.org/schema/core" dataDirectory="{data}" useJmx="false">
<persistenceAdapter><mKahaDB directory="{data}/kahadb"><filteredPersistenceAdapters>
  <filteredKahaDB queue="shared.>">` + smallKahaDB + halfMiB + `</filteredKahaDB>
  <filteredKahaDB queue="shared.free">` + smallKahaDB + `</filteredKahaDB>
  <filteredKahaDB perDestination="true">` + smallKahaDB + halfMiB + `</filteredKahaDB>
</filteredPersistenceAdapters></mKahaDB></persistenceAdapter>
<systemUsage><systemUsage sendFailIfNoSpace="true"/></systemUsage>
<transportConnectors><transportConnector name="openwire" uri="tcp://127.0.0.1:{port}"/>
</transportConnectors></broker></beans>`

const (
	smallKahaDB = `<persistenceAdapter><kahaDB journalMaxFileLength="32kb"/></persistenceAdapter>`
	halfMiB     = `<usage><storeUsage limit="512kb"/></usage>`
)

func TestTheUsageOfAFilteredKahaDBLimitsItsDestinations(t *testing.T) {
	t.Parallel()
	for name, kind := range map[string]broker.Kind{"Hopwire": broker.Hopwire,
		"ActiveMQ": broker.ActiveMQ6} {
		t.Run(name, func(t *testing.T) {
			file := filteredLimits
			if kind == broker.Hopwire {
				file = strings.Replace(file, "<mKahaDB ", `<mKahaDB applyUsage="true" `, 1)
			} else {
				need.Reference(t)
			}
			b := broker.Start(t, kind, broker.Options{Config: file})
			session := jms.Start(t, jms.V5).Connect(b.URL()).Session(jms.Auto)
			const most = 100 // nearly twice the limit
			taken := func(queue string) (n int) {
				for ; n < most; n++ {
					if _, err := session.TrySend(big("queue://"+queue, 1, true)); err != nil {
						if !strings.Contains(err.Error(), "ResourceAllocationException") {
							t.Fatal(err)
						}
						break
					}
				}
				return n
			}
			for _, c := range []struct {
				queue       string
				least, most int
			}{
				{"shared.1", 30, 60},
				{"shared.2", 0, 0},
				{"shared.free", most, most},
				{"own.1", 30, 60},
				{"own.2", 30, 60},
			} {
				if n := taken(c.queue); n < c.least || n > c.most {
					t.Errorf("%s took %d messages, want %d to %d", c.queue, n, c.least, c.most)
				}
			}
		})
	}
}
