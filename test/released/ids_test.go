package released

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"hopwire/client"
	"hopwire/internal/persistence/backup"
	"hopwire/internal/store/disk"
	"hopwire/test/kit/must"
)

// Each of idsSamples names a store and a backup with the same ids; testdata/README.md lists their
// content.
var idsSamples = []string{"format2-ids-0.6.0", "format2-ids-0.7.0"}

// A record contains the time at which its id arrived, so these windows last for 50 years.
const idPolicies = `<destinationPolicy><policyMap><policyEntries>
	<policyEntry queue="orders" duplicateWindow="1577880000000"/>
	<policyEntry queue="payments" duplicateWindow="1577880000000" duplicateIdProperty="paymentId"/>
	<policyEntry topic="news" duplicateWindow="1577880000000"/>
	</policyEntries></policyMap></destinationPolicy>`

const idProperty = "_AMQ_DUPL_ID"

func TestTheIDsInAReleasedStoreStillDropTheirRepeats(t *testing.T) {
	t.Parallel()
	for _, sample := range idsSamples {
		t.Run(sample, func(t *testing.T) { checkIDs(t, unpack(t, sample)) })
	}
}

func TestTheIDsInAReleasedBackupStillDropTheirRepeats(t *testing.T) {
	t.Parallel()
	for _, sample := range idsSamples {
		t.Run(sample, func(t *testing.T) { checkIDs(t, restore(t, sample)) })
	}
}

// Since 0.7.0, a second record contains a fingerprint of the message that had the id.
func TestAStoredFingerprintStillRevealsAReusedID(t *testing.T) {
	t.Parallel()
	const sample = "format2-ids-0.7.0"
	sources := map[string]string{"store": unpack(t, sample), "backup": restore(t, sample)}
	for name, data := range sources {
		t.Run(name, func(t *testing.T) {
			b := startConfigured(t, "", data, "a", idPolicies, "reader")
			producer := must.Get(b.session.Producer(b.ctx, client.Queue("orders")))(t)
			for _, id := range []string{"consumed", "logged"} {
				m := client.NewText("not " + id)
				must.OK(t, m.SetProperty(idProperty, id))
				must.OK(t, producer.Send(b.ctx, m))
			}
			b.expectQueue("ActiveMQ.DLQ", "not consumed", "not logged")
		})
	}
}

// restore returns a data directory in which the store of the broker "a" contains a sample's backup.
func restore(t *testing.T, sample string) string {
	data := t.TempDir()
	content := must.Get(os.ReadFile(filepath.Join("testdata", sample+".backup")))(t)
	to, err := disk.Open(t.Context(), disk.Options{Dir: filepath.Join(data, "a"), ReserveBytes: -1})
	must.OK(t, err)
	must.Get(backup.Restore(t.Context(), bytes.NewReader(content), to, backup.RestoreOptions{}))(t)
	must.OK(t, to.Close())
	return data
}

func checkIDs(t *testing.T, data string) {
	t.Run("after the upgrade", func(t *testing.T) {
		b := startAndRepeat(t, data)
		b.expectQueue("orders", "waiting", "logged", "committed-1", "committed-2", "new")
		b.expectQueue("payments", "paid", "new")
		b.expect(client.Topic("news"), []any{"published", "new"}, client.WithDurable("news"))
		b.expectQueue("ActiveMQ.DLQ")
	})
	t.Run("after a restart with old and new records", func(t *testing.T) {
		b := startAndRepeat(t, data)
		b.expectQueue("orders")
		b.expectQueue("payments")
		b.expect(client.Topic("news"), nil, client.WithDurable("news"))
		b.expectQueue("ActiveMQ.DLQ")
	})
}

// startAndRepeat repeats every send of the sample, and sends the id "new" to each destination.
func startAndRepeat(t *testing.T, data string) *testBroker {
	b := startConfigured(t, "", data, "a", idPolicies, "reader")
	b.sendIDs(client.Queue("orders"), idProperty,
		"consumed", "waiting", "logged", "committed-1", "committed-2", "new")
	b.sendIDs(client.Queue("payments"), "paymentId", "paid", "new")
	b.sendIDs(client.Topic("news"), idProperty, "published", "new")
	return b
}

// sendIDs sends a message for each id. The id is also the message's text.
func (b *testBroker) sendIDs(to *client.Destination, property string, ids ...string) {
	b.t.Helper()
	producer := must.Get(b.session.Producer(b.ctx, to))(b.t)
	for _, id := range ids {
		m := client.NewText(id)
		must.OK(b.t, m.SetProperty(property, id))
		must.OK(b.t, producer.Send(b.ctx, m))
	}
}
