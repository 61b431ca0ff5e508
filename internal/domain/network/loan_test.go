package network

import (
	"testing"

	"hopwire/internal/domain/message"
)

// Release 0.10.0 takes a loan without removing the entry of the marks first.
func TestTheMarksOfALoanAreNotItsTarget(t *testing.T) {
	loan := Loan{Group: "g"}
	m := loan.Of(&message.Message{Marks: message.StoredUnasked})
	extra := m.Extras()
	extra.Cluster = m.Marks.AddTo(extra.Cluster)
	m.SetExtra(extra)
	if got := TakeLoan(m); got != loan {
		t.Errorf("the loan is %+v, want %+v", got, loan)
	}
}
