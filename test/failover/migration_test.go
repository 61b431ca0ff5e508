package failover

import (
	"slices"
	"strings"
	"testing"
	"time"

	"hopwire/test/interop/broker"
	"hopwire/test/interop/jms"
	"hopwire/test/kit/need"
)

// These are the steps of docs/storage/postgresql.md, with one file for both kinds of broker.
func TestMessagesInActiveMQsTablesAreReportedAndCanBeDrained(t *testing.T) {
	t.Parallel()
	for _, d := range dialects {
		t.Run(d.name, func(t *testing.T) {
			t.Parallel()
			migrate(t, d.single(t))
		})
	}
}

func migrate(t *testing.T, db server) {
	kind := broker.ActiveMQ
	if need.Soaks() {
		kind = broker.ActiveMQ6
	}
	o := broker.Options{Name: "hub", Database: db.Store(time.Minute)}
	o.Database.TablePrefix = "Shop_"
	old, d := broker.Start(t, kind, o), jms.Start(t, jms.V5)
	conn := d.Connect(old.URL())
	sent := conn.Send("queue://orders", 30, "m{}")
	if err := conn.Close(); err != nil {
		t.Fatal(err)
	}

	fresh := broker.Start(t, broker.Hopwire, o)
	if !fresh.LogHas("shop_activemq_msgs has messages (30)", "hopwire drain") {
		t.Error("the start does not report ActiveMQ's messages")
	}
	out, err := broker.Command(t, "drain", old.URL(), "--to", fresh.URL()).CombinedOutput()
	if err != nil || !strings.Contains(string(out), "queue://orders: 30 moved") {
		t.Fatalf("%v:\n%s", err, out)
	}
	old.Stop()

	fresh.Restart()
	if n := strings.Count(fresh.Log(1<<20), "hopwire drain"); n != 1 {
		t.Errorf("two starts have reported ActiveMQ's messages %d times", n)
	}
	var found []string
	for _, m := range d.Connect(fresh.URL()).Browse("queue://orders", "") {
		found = append(found, m.ID)
	}
	if !slices.Equal(found, sent) {
		t.Errorf("Hopwire has %v, want %v", found, sent)
	}
}
