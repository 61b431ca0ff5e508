package txn

import (
	"testing"

	"hopwire/internal/broker/ingress"
	"hopwire/internal/domain/message"
)

func TestRememberedMessageIDsAreBounded(t *testing.T) {
	m := &Manager{}
	tx := m.newTx(nil, message.TransactionID{XA: true, Global: "g"})
	for _, n := range []int{maxKnownIDs, maxKnownIDs + 1} {
		tx.branch, tx.sends = &branch{}, nil
		for i := range int64(n) {
			tx.sends = append(tx.sends,
				&ingress.Send{Message: &message.Message{ID: message.MessageID{Sequence: i}}})
		}
		tx.rememberSent()
		if got := tx.branch.mayHaveSent(message.MessageID{Sequence: -1}); got != (n > maxKnownIDs) {
			t.Errorf("a branch of %d messages accepts an unknown one as a resend: %v", n, got)
		}
	}
	tx.branch, tx.sends, m.knownIDs = &branch{}, tx.sends[:1], maxKnownIDsOverall
	tx.rememberSent()
	if tx.branch.sent != nil {
		t.Error("more ids are remembered than the broker's limit allows")
	}
}
