package allbrokers

import (
	"slices"
	"strconv"
	"strings"

	"hopwire/internal/domain/message"
)

// PerBroker has values that each belong to one broker, written as VALUE:BROKER. A request with such
// a list leaves out the brokers that it does not name. nil is no condition.
type PerBroker []string

// With returns the list with one more value.
func (p PerBroker) With(value, broker string) PerBroker { return append(p, value+":"+broker) }

// byBroker has the values of a PerBroker by the name of their broker. It is nil for no condition.
type byBroker map[string][]string

// parse takes the name of the list's field, for an error.
func (p PerBroker) parse(field string) (byBroker, error) {
	if p == nil { // an empty list is that of a query which no broker has answered
		return nil, nil
	}
	values := byBroker{}
	for _, text := range p {
		value, name, _ := strings.Cut(text, ":")
		if name == "" {
			return nil, message.Errorf(message.IllegalState, "%.100q is not one of the %s that a query has"+
				" returned; write VALUE:BROKER", text, field)
		}
		values[name] = append(values[name], value)
	}
	return values, nil
}

func (m byBroker) admits(b *broker) bool { return m == nil || m[b.name] != nil }

// all returns a broker's values, or nil if one of them is empty.
func (m byBroker) all(b *broker) []string {
	if slices.Contains(m[b.name], "") {
		return nil
	}
	return m[b.name]
}

// one returns a broker's value, or "".
func (m byBroker) one(b *broker) string { return strings.Join(m.all(b), ",") }

// selection has the conditions of a request that differ between the brokers.
type selection struct{ sequences, cutoffs, entries byBroker }

// parseSelection refuses the conditions of one broker, which mean nothing on another.
func parseSelection(isOfOneBroker bool, sequences, cutoffs, entries PerBroker,
) (s selection, err error) {
	if isOfOneBroker {
		return s, message.Errorf(message.IllegalState, "a maxSequence, a cutoff or a position"+
			" belongs to one broker; pass the maxSequences, cutoffs or positions of all brokers")
	}
	if s.sequences, err = sequences.parse("maxSequences"); err != nil {
		return s, err
	}
	for _, texts := range s.sequences {
		if _, err := strconv.ParseInt(strings.Join(texts, ","), 10, 64); err != nil {
			return s, message.Errorf(message.IllegalState, "%.100q is not one of the maxSequences of a"+
				" search", texts)
		}
	}
	if s.cutoffs, err = cutoffs.parse("cutoffs"); err != nil {
		return s, err
	}
	s.entries, err = entries.parse("entries")
	return s, err
}

func (s selection) maxSequence(b *broker) int64 {
	n, _ := strconv.ParseInt(s.sequences.one(b), 10, 64) // 0 without the condition
	return n
}

// among leaves out the brokers that were not counted, or on which a search has found nothing.
func (s selection) among(brokers []*broker) []*broker {
	return slices.DeleteFunc(brokers, func(b *broker) bool {
		hasNoMatch := s.sequences != nil && s.maxSequence(b) <= 0
		return hasNoMatch || !s.cutoffs.admits(b) || !s.entries.admits(b)
	})
}
