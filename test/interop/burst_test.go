package interop

import (
	"crypto/rand"
	"encoding/hex"
	"fmt"
	"strings"
	"sync"
	"testing"

	"hopwire/test/interop/broker"
	"hopwire/test/interop/jms"
	"hopwire/test/kit/need"
	"hopwire/test/kit/wait"
)

// The sends are asynchronous, so the clients would not notice a refusal. Together they have 1.6 GB.
func TestABurstOfAsynchronousClientsIsStoredWhole(t *testing.T) {
	need.Soak(t)
	const clients, each = 100, 250
	b := broker.Start(t, broker.Hopwire, broker.Options{Persistent: true, Bench: true})
	d := jms.StartOwn(t, jms.V5)
	body := strings.Repeat("x", 64<<10)
	var sessions []*jms.Session
	for range clients {
		sessions = append(sessions, d.Connect(b.URL()+"?jms.useAsyncSend=true").Session(jms.Auto))
	}
	var sending sync.WaitGroup
	for i, s := range sessions {
		sending.Go(func() {
			_, err := s.TrySend(jms.SendOptions{Dest: fmt.Sprint("queue://burst", i), N: each,
				Kind: "bytes", Body: body, Blocked: wait.Timeout})
			if err != nil {
				t.Error(err)
			}
		})
	}
	sending.Wait()
	for i := range clients {
		b.WaitQueue(fmt.Sprint("burst", i), wait.Timeout, "all stored",
			func(s broker.Stats) bool { return s.Size == each })
	}
}

func TestAStopStoresTheAsynchronousSendsThatAreBlocked(t *testing.T) {
	const count = 50
	b := broker.Start(t, broker.Hopwire, broker.Options{Config: `
<broker xmlns="http://activemq.apache.org/schema/core" dataDirectory="{data}">
<systemUsage><systemUsage><storeUsage><storeUsage limit="1 mb"/></storeUsage></systemUsage>
</systemUsage><transportConnectors>
<transportConnector name="openwire" uri="tcp://127.0.0.1:{port}"/></transportConnectors></broker>`})
	d := jms.Start(t, jms.V5)
	c := d.Connect(b.URL() + "?jms.useAsyncSend=true")
	noise := make([]byte, 48<<10) // the store cannot compress it
	rand.Read(noise)
	c.Put(jms.SendOptions{Dest: "queue://Q", N: count, Body: hex.EncodeToString(noise)})
	// The broker has read all sends when it answers their connection.
	if len(c.Browse("queue://Q", "")) == count {
		t.Fatal("no send is blocked")
	}
	b.Restart()
	if n := len(d.Connect(b.URL()).Browse("queue://Q", "")); n != count {
		t.Errorf("%d of %d messages are stored", n, count)
	}
}
