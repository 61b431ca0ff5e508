package codec

// State is the state of a delivery. The zero value is null.
type State struct {
	// Outcome is Accepted, Rejected, Released, Modified or Declared. It is 0 while there is none.
	Outcome Descriptor
	// Transaction is the id of the transaction that the delivery or its outcome belongs to, or that
	// was Declared. It is "" for none.
	Transaction string
	Error       *Error // why it was Rejected

	DeliveryFailed, UndeliverableHere bool // with Modified
}

func (f *Fields) state() (s State) {
	v := f.Value()
	if v.IsNull() {
		return s
	}
	d, list := v.Described()
	in := FieldsOf(d, list)
	if d == descTransactional {
		s.Transaction = in.transactionID()
		v = in.Value()
		f.adopt(&in)
		if v.IsNull() {
			return s
		}
		d, list = v.Described()
		in = FieldsOf(d, list)
	}
	switch s.Outcome = d; d {
	case Accepted, Released:
	case Rejected:
		s.Error = in.errorField()
	case Modified:
		s.DeliveryFailed, s.UndeliverableHere = in.Bool("delivery-failed"), in.Bool("undeliverable-here")
	case Declared:
		s.Transaction = in.transactionID()
	case Received:
		s.Outcome = 0
	default:
		f.fail(malformed("%s has %s as a delivery state", f.of, d))
	}
	f.adopt(&in)
	return s
}

func (f *Fields) transactionID() string {
	id := f.Bytes("txn-id", Binary)
	f.require("txn-id", len(id) > 0)
	return string(id)
}

func (l *List) state(s *State) {
	if s.Transaction == "" || s.Outcome == Declared {
		l.outcome(s)
		return
	}
	in := BeginComposite(l.b, descTransactional)
	in.Binary([]byte(s.Transaction))
	in.outcome(s)
	l.Set(in.End())
}

func (l *List) outcome(s *State) {
	if s.Outcome == 0 {
		l.Null()
		return
	}
	in := BeginComposite(l.b, s.Outcome)
	switch s.Outcome {
	case Rejected:
		in.errorField(s.Error)
	case Modified:
		in.Flag(s.DeliveryFailed)
		in.Flag(s.UndeliverableHere)
	case Declared:
		in.Binary([]byte(s.Transaction))
	}
	l.Set(in.End())
}
