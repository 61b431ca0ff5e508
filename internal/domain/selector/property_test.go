package selector

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"hopwire/internal/domain/message"
	"hopwire/openwire/primitive"
	"hopwire/test/kit/must"
)

// generator writes random selectors and messages over a few names and values, so that they often
// meet.
type generator struct{ *rand.Rand }

func oneOf[T any](g generator, choices ...T) T { return choices[g.IntN(len(choices))] }

func (g generator) name() string {
	if g.IntN(12) == 0 { // headers, and properties that resemble one or have the hash of another name
		return oneOf(g, "JMSPriority", "JMSType", "JMSXDeliveryCount", "JMSRedelivered",
			"JMSDestination", "JMSOther", "p17", "p29", "ab", "ac")
	}
	return oneOf(g, "a", "a", "a", "b", "c", "größe")
}

func (g generator) value(depth int) string {
	switch kind := g.IntN(12); {
	case kind < 4:
		return g.name()
	case kind < 8 || depth == 0:
		return oneOf(g, "0", "1", "7", "-7", "3", "7.0", "7.5", "-0.0", "16777217", "2147483647",
			"-2147483648", "4294967297", "9007199254740993", "-9223372036854775808", "1e300",
			"18446744073709551623", "-18446744073709551623", "99999999999999999999999", "'7'", "'x'",
			"''", "'7.5'", "' 7'", "'TRUE'", "'ü'", "TRUE", "FALSE")
	case kind < 10:
		return fmt.Sprintf("(%s %s %s)", g.value(depth-1), oneOf(g, "+", "+", "-", "*", "/", "%"),
			g.value(depth-1))
	}
	return fmt.Sprintf(oneOf(g, "-(%[1]s)", "-(%[1]s)", "MAKELIST(%s, %s)", "SPLIT(%s, 'x', %s)",
		"REPLACE(%s, '7', %s)"), g.value(depth-1), g.value(depth-1))
}

func (g generator) condition(depth int) string {
	not := oneOf(g, "", "NOT ")
	switch kind := g.IntN(14); {
	case kind < 4 && depth > 0:
		return fmt.Sprintf("%s(%s %s %s)", not, g.condition(depth-1), oneOf(g, "AND", "OR"),
			g.condition(depth-1))
	case kind < 8:
		return g.value(2) + oneOf(g, " = ", " = ", " <> ", " < ", " <= ", " > ", " >= ") + g.value(2)
	case kind == 8:
		return fmt.Sprintf("%s %sBETWEEN %s AND %s", g.value(1), not, g.value(1), g.value(1))
	case kind == 9:
		return g.value(2) + " " + not + "LIKE " + oneOf(g, "'7%'", "'%x'", "'_'", "'%.%'", "'%7, %'")
	case kind == 10:
		return g.name() + " " + not + "IN ('x', '7', 'ü')"
	case kind == 11:
		return g.value(1) + " IS " + not + "NULL"
	case kind == 12:
		return not + g.name()
	}
	if g.IntN(2) == 0 {
		return fmt.Sprintf("REGEX(%s, %s)", oneOf(g, "'7'", "'^7x'", "'(?i)X'", "'x?'"), g.name())
	}
	return fmt.Sprintf(oneOf(g, "INLIST(MAKELIST(%s, 7), %s)", "REGEX(%s, %s)"), g.value(1),
		g.value(1))
}

// message may have repeated names, and damaged properties.
func (g generator) message(t *testing.T) message.View {
	var properties primitive.Map
	count := g.IntN(7)
	if g.IntN(20) == 0 { // around the limits of the quick search in package message
		for i := range oneOf(g, 30, 42, 254) {
			properties = append(properties, primitive.Entry{Key: fmt.Sprint("p", i), Value: int32(i)})
		}
	}
	for range count {
		properties = append(properties, primitive.Entry{Key: g.name(), Value: oneOf[any](g, nil, true,
			false, int8(7), int8(-128), int16(7), int16(-7), int32(0), int32(1), int32(7), int32(1<<24+1),
			int32(math.MinInt32), int64(7), int64(1<<53+1), int64(math.MinInt64), float32(7),
			float32(7.5), float32(1<<24), float32(0.1), 7.0, 7.5, math.Copysign(0, -1), math.NaN(),
			math.Inf(1), "", "x", "7", "7x", "7.5", "true", "ü", "\x00", strings.Repeat("x", 9000),
			primitive.Char('x'), []byte("x"), primitive.List{"x"})})
	}
	raw := must.Get(primitive.AppendMap(nil, properties))(t)
	switch g.IntN(12) {
	case 0:
		raw = raw[:g.IntN(len(raw))]
	case 1:
		raw[g.IntN(len(raw))] = byte(g.Uint32())
	case 2:
		raw = nil
	}
	m := &message.Message{Properties: raw, Priority: oneOf[uint8](g, 0, 7), Type: oneOf(g, "", "x"),
		Destination: message.Destination{Kind: message.Queue, Name: "x"}}
	return message.View{Message: m, Redelivery: oneOf[int32](g, 0, 6)}
}

func TestTheEvaluatorAndTheLookupAgreeWithTheReference(t *testing.T) {
	g := generator{rand.New(rand.NewPCG(1, 2))}
	views := make([]message.View, 2000)
	for i := range views {
		views[i] = g.message(t)
	}
	results := map[Tri]int{}
	var cached message.CachedView
	var matcher Matcher
	for range 20_000 {
		source := oneOf(g, "", "", convertPrefix) + g.condition(2)
		s, err := Parse(source)
		for i := 0; err == nil && i < 20; i++ {
			view := oneOf(g, views...)
			v, wantErr := reference{view}.eval(s.root)
			want := map[any]Tri{true: True, false: False}[v]
			if wantErr != nil {
				want = Unknown
			}
			cached.Reset(view)
			got, gotErr := s.Check(view)
			if got != want || (gotErr == nil) != (wantErr == nil) || s.Matches(&cached) != (want == True) {
				t.Fatalf("%s on %.200q = %v (%v), want %v (%v)", source, view.Properties, got, gotErr, want,
					wantErr)
			}
			if matcher.Matches(s, view) != (want == True) {
				t.Fatalf("%s on %.200q: a Matcher disagrees with %v", source, view.Properties, want)
			}
			if want == True && !isFound(s.Lookup(), view) {
				t.Fatalf("%s matches %.200q, but its lookup rules that out", source, view.Properties)
			}
			if b := boundsOf(s.root); want == True && b.field != "" && b.exclude(view.Value(b.field)) {
				t.Fatalf("%s matches %.200q, but its bounds rule that out", source, view.Properties)
			}
			results[want]++
		}
	}
	if min(results[True], results[False], results[Unknown]) < 20_000 {
		t.Errorf("the results %v are too one-sided to prove much", results)
	}
}

func isFound(lookup message.Lookup, view message.View) bool {
	fails := func(c message.Condition) bool { return !c.MayHold(view) }
	return lookup == nil || slices.ContainsFunc(lookup, func(all []message.Condition) bool {
		return !slices.ContainsFunc(all, fails)
	})
}

func TestUsualSelectorsAllocateNothing(t *testing.T) {
	m := &message.Message{CorrelationID: "id", Timestamp: 1 << 40}
	must.OK(t, m.SetProperties(message.Property{Name: "n", Value: int64(7000)},
		message.Property{Name: "s", Value: "c-7-x"}, message.Property{Name: "f", Value: 7.5}))
	s := must.Get(Parse("n > 6 AND n % 7 = 0 AND s LIKE 'c-7-%' AND s IN ('c-7-x') AND" +
		" f * 2 BETWEEN 1 AND n AND JMSCorrelationID = 'id' AND JMSTimestamp > 5 AND x IS NULL" +
		" AND REGEX('^c-7-x$', s)"))(t)
	var view message.CachedView
	var matcher Matcher
	allocations := testing.AllocsPerRun(10, func() {
		view.Reset(message.View{Message: m})
		if !s.Matches(&view) || !matcher.Matches(s, message.View{Message: m}) {
			t.Error("no match")
		}
	})
	if allocations > 0 {
		t.Errorf("%v allocations", allocations)
	}
}

func TestNeitherManyNorUnusualPropertiesMakeALookupAllocate(t *testing.T) {
	var many, unusual message.Message
	for i := range 200 {
		p := message.Property{Name: fmt.Sprint("p", i), Value: true}
		must.OK(t, many.SetProperties(p))
		must.OK(t, unusual.SetProperties(p))
	}
	must.OK(t, unusual.SetProperties(message.Property{Name: "bytes", Value: []byte("x")}))
	for _, m := range []*message.Message{&many, &unusual} {
		view := message.View{Message: m}
		var cached message.CachedView
		allocations := testing.AllocsPerRun(10, func() {
			cached.Reset(view)
			if !isTrue(view.Value("p7")) || !isTrue(cached.Value("p7")) {
				t.Error("p7 is not found")
			}
		})
		if allocations > 0 {
			t.Errorf("%v allocations with %d bytes of properties", allocations, len(m.Properties))
		}
	}
}
