package ageing

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"hopwire/internal/store"
	"hopwire/test/kit/must"
	"hopwire/test/kit/wait"
)

// If a subscriber moves and then unsubscribes, its earlier broker looks for it for a little over
// five minutes. The number of such records in a sample is a matter of chance, so the judge does not
// compare them. Instead, all of them must be gone within forgetTime after the load has ended.
const forgetTime = 8 * time.Minute

// isOfSubscriber reports whether a record has one of the keys of package sessions.
func isOfSubscriber(key string) bool {
	kind, _, _ := strings.Cut(key, "/")
	return slices.Contains([]string{"jms1", "jms1-peer", "mqtt", "mqtt-peer"}, kind)
}

// splitRecords separates the records about the subscribers and devices of visits from all others.
func splitRecords(all []store.Record) (lasting, ofVisitors []store.Record) {
	var lastingKeys []string
	for _, r := range all {
		value := string(r.Value)
		isOfPeer := strings.Contains(r.Key, "-peer/") && !strings.Contains(value, `"clientId"`)
		isOfResident := strings.Contains(value, `"clientId":"\"receiver\"`)
		if isOfPeer || isOfResident {
			lastingKeys = append(lastingKeys, r.Key)
		}
	}
	for _, r := range all {
		// The keys of a session's further records begin with the key of its first record.
		isUnder := func(key string) bool { return strings.HasPrefix(r.Key+"/", key+"/") }
		if isOfSubscriber(r.Key) && !slices.ContainsFunc(lastingKeys, isUnder) {
			ofVisitors = append(ofVisitors, r)
		} else {
			lasting = append(lasting, r)
		}
	}
	return lasting, ofVisitors
}

// awaitVisitorsForgotten waits until no broker that serves clients has a record of a visitor.
func (s *site) awaitVisitorsForgotten() {
	backups := time.Tick(5 * time.Second)
	deadline := time.Now().Add(forgetTime)
	for _, n := range s.servers() {
		wait.For(s.t, time.Until(deadline), "forgotten by "+n.label, func() (string, bool) {
			<-backups
			content := n.content(s.t)
			defer content.Close()
			_, left := splitRecords(must.Get(store.AllRecords(content))(s.t))
			if len(left) == 0 {
				return "", true
			}
			r := left[0]
			return fmt.Sprintf("%d records, such as %s = %s", len(left), r.Key, r.Value), false
		})
	}
}

func TestOnlyTheRecordsOfVisitorsAreLeftOutOfTheStoredState(t *testing.T) {
	record := func(key, value string) store.Record {
		return store.Record{Key: key, Value: []byte(value)}
	}
	lasting := []store.Record{
		record("other/1", `{"clientId":"device-7"}`),
		record("jms1/a/s/jms", `{"filter":"jms"}`),
		record("jms1/a", `{"clientId":"\"receiver\"\"journal\""}`),
		record("jms1-peer/1", `{"peer":"b","entry":{}}`),
		record("jms1-peer/2", `{"listing":{"clientId":"\"receiver\"\"journal\""}}`),
	}
	ofVisitors := []store.Record{
		record("jms1/ab", `{"clientId":"\"subscriber-2\"\"subscription-1\""}`),
		record("jms1/c/u/jms", "1"), // its session has no first record
		record("mqtt/d", `{"clientId":"device-7"}`),
		record("mqtt-peer/3", `{"listing":{"clientId":"device-7"}}`),
	}
	gotLasting, gotOfVisitors := splitRecords(slices.Concat(ofVisitors, lasting))
	hasSameKey := func(a, b store.Record) bool { return a.Key == b.Key }
	if !slices.EqualFunc(gotLasting, lasting, hasSameKey) {
		t.Errorf("lasting = %v, want %v", gotLasting, lasting)
	}
	if !slices.EqualFunc(gotOfVisitors, ofVisitors, hasSameKey) {
		t.Errorf("ofVisitors = %v, want %v", gotOfVisitors, ofVisitors)
	}
}
