package monitoring

import (
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"hopwire/client"
	"hopwire/internal/server"
	"hopwire/test/kit/certs"
	"hopwire/test/kit/inproc"
	"hopwire/test/kit/must"
)

func TestJolokiaAccessXMLRestrictsJolokiaOnly(t *testing.T) {
	t.Parallel()
	const (
		brokerBean = "org.apache.activemq:type=Broker,brokerName=a"
		q          = brokerBean + ",destinationType=Queue,destinationName=Q"
		readOnly   = `<commands><command>read</command><command>search</command></commands>`
		all        = `<mbean><name>org.apache.activemq:*</name><attribute>*</attribute>
			<operation>*</operation></mbean>`
	)
	requests := []object{read(q, "QueueSize"), read(q, nil), read(brokerBean+",*", "QueueSize"),
		search("*:*"), write(q, "MemoryLimit", 1<<20), invoke(q, "purge()")}
	// Each letter says whether a request is allowed.
	for policy, want := range map[string]string{
		``:       "yyyyyy",
		readOnly: "yyyynn",
		// This is how ActiveMQ's own file allows purge.
		readOnly + `<allow>` + all + `</allow><deny><mbean><name>com.sun.management:*</name>
			<operation>*</operation></mbean></deny>`: "yyyyyy",
		`<deny><mbean><name>*:destinationName=Q,*</name><operation>pur*</operation>
			<attribute mode="read">QueueSize</attribute></mbean></deny>`: "nnnyyn",
		`<commands/><allow><mbean><name>` + q + `</name><attribute mode="read">*</attribute></mbean>` +
			all + `</allow>`: "yyynnn",
		`<remote><host>127.0.0.0/8</host></remote><http><method>post</method></http>
			<cors><strict-checking/></cors>`: "yyyyyy",
		`<remote><host>192.0.2.0/24</host></remote>`:                                        "nnnnnn",
		`<http><method>get</method></http>`:                                                 "nnnnnn",
		`<cors><allow-origin>https://tools.example</allow-origin><strict-checking/></cors>`: "nnnnnn",
		`<commands><command>reed</command></commands>`:                                      "nnnnnn",
	} {
		file := certs.File(t, "jolokia-access.xml", []byte("<restrict>"+policy+"</restrict>"))
		b := inproc.Start(t, `<broker brokerName="a" persistent="false"><transportConnectors>
			<transportConnector uri="tcp://127.0.0.1:0"/></transportConnectors></broker>`,
			server.Options{HTTP: server.HTTPOptions{Address: "127.0.0.1:0"},
				Defines: map[string]string{"activemq.conf": filepath.Dir(file)}})
		s := &site{t: t, openWire: b.URL(), http: strings.TrimSuffix(b.HTTPURLs()[0], "/")}
		s.connect("c").send(client.Queue("Q"), 1)
		got := ""
		for _, request := range requests {
			got += map[int]string{http.StatusOK: "y", http.StatusForbidden: "n"}[s.jolokia(request).Status]
		}
		left := must.Get(b.Status(t.Context()))(t).Destinations[0].Size
		if got != want || (left == 0) != strings.HasSuffix(want, "y") {
			t.Errorf("%s: allowed are %s, want %s; %d messages are left", policy, got, want, left)
		}
		if a := s.get("/api/v1/overview"); a.status != http.StatusOK {
			t.Errorf("%s: the API answers %d", policy, a.status)
		}
	}
}

func TestAFilterHidesMBeansFromSearchAndListOnly(t *testing.T) {
	t.Parallel()
	const queues = "org.apache.activemq:type=Broker,brokerName=a,destinationType=Queue"
	file := certs.File(t, "jolokia-access.xml", []byte(`<restrict><filter><mbean>java.*</mbean>
		<mbean>org.apache.activemq:destinationName=hr.*</mbean></filter></restrict>`))
	b := inproc.Start(t, `<broker brokerName="a" persistent="false"><transportConnectors>
		<transportConnector uri="tcp://127.0.0.1:0"/></transportConnectors></broker>`,
		server.Options{HTTP: server.HTTPOptions{Address: "127.0.0.1:0"},
			Defines: map[string]string{"activemq.conf": filepath.Dir(file)}})
	s := &site{t: t, openWire: b.URL(), http: strings.TrimSuffix(b.HTTPURLs()[0], "/")}
	c := s.connect("c")
	c.send(client.Queue("hr.salaries"), 1)
	c.send(client.Queue("orders"), 1)
	for _, request := range []object{search("*:*"), {"type": "list"}} {
		got := fmt.Sprintf("%s", s.jolokia(request).Value)
		isHidden := !strings.Contains(got, "hr.salaries") && !strings.Contains(got, "type=Runtime")
		if !isHidden || !strings.Contains(got, "destinationName=orders") {
			t.Errorf("%v gives %.2000s", request, got)
		}
	}
	if a := s.jolokia(read(queues+",destinationName=hr.salaries", "QueueSize")); a.Status != 200 {
		t.Errorf("a read of a hidden MBean has the status %d", a.Status)
	}
}
