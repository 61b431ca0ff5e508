package codec

// Terminus is the source or the target of a link.
type Terminus struct {
	Kind         Descriptor // Source, Target or Coordinator
	Capabilities []string   // the only field of a Coordinator

	Address        string
	Durable        uint32 // 0 is none, 1 the configuration, 2 also the unsettled state
	ExpiryPolicy   string
	Dynamic        bool
	NodeProperties Value // a map

	// Only in a Source:
	DistributionMode string
	Filters          Value // a map
	DefaultOutcome   State
	Outcomes         []string
}

func (f *Fields) terminus(name string) *Terminus {
	v := f.Value()
	if v.IsNull() {
		return nil
	}
	kind, list := v.Described()
	if (kind == Source) != (name == "source") || kind != Source && kind != Target &&
		kind != Coordinator {
		f.fail(malformed("field %s of attach is not a %[1]s", name))
		return nil
	}
	t, in := &Terminus{Kind: kind}, FieldsOf(kind, list)
	if kind != Coordinator {
		t.Address, t.Durable = in.Text("address"), in.Uint("durable").N
		t.ExpiryPolicy = in.Text("expiry-policy")
		in.Skip(1)
		t.Dynamic, t.NodeProperties = in.Bool("dynamic"), in.Typed("dynamic-node-properties", MapType)
	}
	if kind == Source {
		t.DistributionMode, t.Filters = in.Text("distribution-mode"), in.Typed("filter", MapType)
		t.DefaultOutcome, t.Outcomes = in.state(), in.symbols("outcomes")
	}
	t.Capabilities = in.symbols("capabilities")
	f.adopt(&in)
	return t
}

func (l *List) terminus(t *Terminus) {
	if t == nil {
		l.Null()
		return
	}
	in := BeginComposite(l.b, t.Kind)
	if t.Kind != Coordinator {
		in.String(t.Address)
		in.Uint(t.Durable)
		in.Symbol(t.ExpiryPolicy)
		in.Null()
		in.Flag(t.Dynamic)
		in.Value(t.NodeProperties)
	}
	if t.Kind == Source {
		in.Symbol(t.DistributionMode)
		in.Value(t.Filters)
		in.state(&t.DefaultOutcome)
		in.symbols(t.Outcomes)
	}
	in.symbols(t.Capabilities)
	l.Set(in.End())
}
