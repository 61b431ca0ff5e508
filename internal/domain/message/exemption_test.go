package message

import (
	"slices"
	"testing"
)

func withProperties(t *testing.T, all ...Property) *Message {
	t.Helper()
	m := &Message{}
	if len(all) > 0 {
		if err := m.SetProperties(all...); err != nil {
			t.Fatal(err)
		}
	}
	return m
}

func TestAnExemptionIsAddedToACopyAndRemovedWithoutChangingTheSize(t *testing.T) {
	for _, others := range [][]Property{nil, {{"color", "red"}, {"n", int32(7)}}} {
		original := withProperties(t, others...)
		m := original.WithExemption()
		if value, _ := m.Property(RedeliveryDelay); value != int8(0) {
			t.Fatalf("the property is %#v", value)
		}
		if _, found := original.Property(RedeliveryDelay); found {
			t.Error("the shared message has been changed")
		}
		size := m.Size()
		m.RemoveExemption()
		if _, found := m.Property(RedeliveryDelay); found || m.Size() != size {
			t.Errorf("the property is left: %v; the size %d has become %d", found, size, m.Size())
		}
		for _, p := range others {
			if value, _ := m.Property(p.Name); value != p.Value {
				t.Errorf("%s has become %#v", p.Name, value)
			}
		}
	}
}

func TestAnyOtherRedeliveryDelayStays(t *testing.T) {
	for _, value := range []any{int64(0), int64(5000), int32(0), int8(1), "0", false} {
		// The second property contains the bytes of an exemption.
		m := withProperties(t, Property{RedeliveryDelay, value},
			Property{"my" + RedeliveryDelay, int8(0)}).WithExemption()
		m.RemoveExemption()
		got, _ := m.Property(RedeliveryDelay)
		if _, hasOther := m.Property("my" + RedeliveryDelay); got != value || !hasOther {
			t.Errorf("%#v has become %#v; the other property is left: %v", value, got, hasOther)
		}
	}
}

func TestMarksKeepTheirBytesAndPrecedeAPublication(t *testing.T) {
	cluster := []BrokerID{"target", "fed marks 1", AgePrefix + "5 "}
	got := (StoredUnasked | ConsumerFailed).AddTo(cluster)
	if want := []BrokerID{"target", "fed marks 3", AgePrefix + "5 "}; !slices.Equal(got, want) {
		t.Fatalf("the cluster field is %q, want %q", got, want)
	}
	for entry, want := range map[BrokerID]Marks{"fed marks 1": StoredUnasked,
		"fed marks 2": ConsumerFailed, "fed marks 1026": ConsumerFailed, "fed marks x": 0} {
		rest, marks := CutMarks([]BrokerID{"target", entry})
		if marks != want || !slices.Equal(rest, []BrokerID{"target"}) {
			t.Errorf("%q gives the marks %d, and leaves %q", entry, marks, rest)
		}
	}
}
