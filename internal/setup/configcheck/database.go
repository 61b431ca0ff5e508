package configcheck

import (
	"fmt"

	"hopwire/internal/config"
	"hopwire/internal/netio/tlsconfig/keystore"
)

// databaseStore is Store for a broker whose messages are in a database. It does not connect.
func databaseStore(b *config.Broker, d *config.Database) []Finding {
	if !b.DeleteAllMessagesOnStartup {
		return nil
	}
	return []Finding{{Level: Risk, Rule: StoreEmptied, Pos: b.Pos,
		Text: "deleteAllMessagesOnStartup is set",
		Consequence: "the store in " + d.String() + " is emptied at every start, also when a slave" +
			" takes over",
		Fix: "remove the attribute if messages must survive a restart"}}
}

// databaseKeys finds certificates and keys of a data source that cannot be used.
func databaseKeys(b *config.Broker) (out []Finding) {
	d := b.Persistence.Database
	if d == nil {
		return nil
	}
	_, errs := keystore.Inspect(d.TLS.Files)
	for _, err := range errs {
		f := Finding{Level: Error, Rule: KeyStoreInvalid, Pos: d.Pos, Text: d.KeyError(err).Error(),
			Consequence: doesNotStart, Fix: d.KeyErrorFix(),
			Err: fmt.Errorf("%w; %s", d.KeyError(err), d.KeyErrorFix())}
		if err.Unreadable() {
			f.Rule = KeyStoreUnreadable
			f.Consequence += " on this machine as this user"
		}
		out = append(out, f)
	}
	return out
}
