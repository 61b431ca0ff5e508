package access

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"hopwire/internal/base/loop"
	"hopwire/internal/broker/core"
	"hopwire/internal/broker/event"
	"hopwire/internal/domain/message"
)

// emptyBroker surrounds a Control with no destinations, no permissions and a stopped clock.
type emptyBroker struct{ loop.Env }

func (emptyBroker) Mono() time.Duration { return 0 }

func (emptyBroker) Exists(message.Destination) bool { return false }

func (emptyBroker) IsWildcardQueue(message.Destination) bool { return false }

func (emptyBroker) IsVirtualTopic(message.Destination) bool { return false }

func (emptyBroker) CountReason(message.Destination, message.Reason) {}

func (emptyBroker) Readable(*message.Principal) []message.Destination { return nil }

func (emptyBroker) May(*message.Principal, Permission, message.Destination) bool { return false }

func (emptyBroker) Groups(Permission, message.Destination) []string { return nil }

func (emptyBroker) Label(id message.BrokerID) string { return string(id) }

func (emptyBroker) Name(id message.BrokerID) string { return string(id) }

func newControl() *Control {
	var b emptyBroker
	return New(&core.Runtime{Env: b, Observe: func(event.Event) {}}, b, b, true)
}

func TestCachedDecisionsAndDenialsAreBounded(t *testing.T) {
	c := newControl()
	amy := c.For(message.Principal{User: "amy"}, "client a")
	for n := range 3 * maxCached {
		for _, prefix := range []string{"", strings.Repeat("x", maxCachedNameBytes)} {
			_ = amy.Check(Consume, message.Destination{Kind: message.Queue, Name: prefix + strconv.Itoa(n)})
		}
	}
	long := 0
	for d := range amy.cache {
		if len(d.Name) > maxCachedNameBytes {
			long++
		}
	}
	if n := len(amy.cache); n > maxCached || long > 0 {
		t.Errorf("%d decisions are cached, %d of them for long names", n, long)
	}
	if n := len(c.denials.byKey); n != MaxDenials || c.denials.order.Len() != n {
		t.Errorf("%d denials are in the map and %d in the list, want %d", n, c.denials.order.Len(),
			MaxDenials)
	}
}

func TestBridgeUsersWithDifferentGroupsShareNoPermissions(t *testing.T) {
	c, names := newControl(), emptyBroker{}
	accepted := &message.Principal{User: "net", Groups: []string{"bridges"}}
	refused := &message.Principal{User: "net"} // its password was wrong
	first := c.ForBridge(accepted, "ID:p", names)
	if c.ForBridge(refused, "ID:p", names) == first {
		t.Error("the refused user has the rights of the accepted one")
	}
	if c.ForBridge(accepted, "ID:p", names) != first {
		t.Error("the rights are not cached")
	}
	for i := range 3 * maxBridgeUsers {
		c.ForBridge(accepted, message.BrokerID(fmt.Sprint("ID:", i)), names)
	}
	if len(c.bridges) > maxBridgeUsers {
		t.Errorf("the rights of %d bridges are cached", len(c.bridges))
	}
}
