package monitoring

import (
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"hopwire/client"
	"hopwire/internal/server"
	"hopwire/test/interop/jms"
	"hopwire/test/kit/certs"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
)

func TestJolokiasJavaClientWorks(t *testing.T) {
	need.Slow(t)
	jars := need.Jolokia(t)
	t.Parallel()
	s := start(t, "")
	out, err := exec.CommandContext(t.Context(), "java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC",
		"-cp", filepath.Join(jars, "*"), "testdata/Client.java", s.http+"/api/jolokia").CombinedOutput()
	want := strings.Repeat("hopwire\ntrue\n1 5000000000\nx/y\n"+
		"org.apache.activemq.broker.jmx.QueueView\n"+
		"404 javax.management.InstanceNotFoundException\n", 2) + "a 2\n"
	if err != nil || !strings.HasSuffix(string(out), want) {
		t.Errorf("the client ended with %v and printed\n%s\nwant\n%s", err, out, want)
	}
}

func TestAJMXToolConnectsThroughJolokiasAdapter(t *testing.T) {
	need.Soak(t)
	jars := need.Jolokia(t)
	t.Parallel()
	s := startWith(t, configuration("a", inMemory, ""),
		server.HTTPOptions{Users: certs.File(t, "users", []byte("ann: s3cret, admin"))})
	p := s.connect("p")
	p.send(client.Queue("Q"), 2)
	p.consumer(client.Topic("T"), client.WithDurable("d"))
	p.producer(client.Topic("T"))
	endpoint := "service:jmx:jolokia://" + strings.TrimPrefix(s.http, "http://") + "/api/jolokia/"
	out, err := exec.CommandContext(t.Context(), "java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC",
		"-cp", filepath.Join(jars, "*"), "testdata/Adapter.java", endpoint, "ann", "s3cret").
		CombinedOutput()
	const want = "Hopwire\n2\n2 Long\ntrue\ndone\n"
	if err != nil || !strings.HasSuffix(string(out), want) {
		t.Errorf("the tool ended with %v and printed\n%s\nwant\n%s", err, out, want)
	}
}

func TestAPreparedTransactionCanBeDecidedThroughItsMBean(t *testing.T) {
	need.Slow(t)
	t.Parallel()
	s := startWith(t, configuration("a", "", ""), server.HTTPOptions{})
	s.connect("p").send(client.Queue("Q"), 1)
	conn, err := jms.Start(t, jms.V5).Dial(jms.ConnectOptions{URL: s.openWire, XA: true})
	must.OK(t, err)
	session := conn.Session(jms.XA)
	for _, decision := range []string{"heuristicRollback", "heuristicCommit"} {
		for _, op := range []jms.XAOp{jms.XAStart, jms.XAEnd, jms.XAPrepare} {
			_, err := session.Branch(op, decision)
			must.OK(t, err)
			if op == jms.XAStart {
				session.Send(jms.SendOptions{Dest: "queue://Q"})
			}
		}
		s.scrape().expect("hopwire_prepared_transactions", 1)
		names, _ := s.value(search("*:transactionType=RecoveredXaTransaction,*")).([]any)
		if len(names) != 1 {
			t.Fatalf("the transactions are %v", names)
		}
		s.value(invoke(names[0].(string), decision))
	}
	s.await(read(queueBean+"Q", "QueueSize"), "2")
	must.OK(t, conn.Close())
}
