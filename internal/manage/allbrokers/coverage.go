package allbrokers

import (
	"errors"
	"slices"

	"hopwire/internal/base/plural"
	"hopwire/internal/domain/message"
	"hopwire/internal/manage"
	"hopwire/internal/manage/operate"
)

// Coverage says whether a result is that of the whole cluster or network.
type Coverage struct {
	// Complete is false if Unanswered is not empty, or Crossed is not 0.
	Complete bool `json:"complete"`
	// Unanswered has the brokers that could not be asked, or that have failed.
	Unanswered manage.List[operate.Unanswered] `json:"unanswered"`
	// Linked has the brokers of linked clusters. They are left out, unless the file of peers lists
	// them.
	Linked []string `json:"linked,omitempty"`
	// Crossed counts the messages of the queue that crossed a bridge while the request ran.
	Crossed int64 `json:"crossed,omitempty"`
}

// maxNamed limits the brokers that the error of a Coverage names.
const maxNamed = 20

// Err returns nil for a complete result, and otherwise an error with a line for each cause. It is
// of kind Unavailable if a broker is missing.
func (c *Coverage) Err() error {
	var causes []error
	add := func(kind message.ErrorKind, text string) {
		causes = append(causes, message.Errorf(kind, "incomplete: %s", text))
	}
	for _, u := range c.Unanswered[:min(len(c.Unanswered), maxNamed)] {
		add(message.Unavailable, "broker "+u.Broker+": "+u.Why)
	}
	if more := len(c.Unanswered) - maxNamed; more > 0 {
		add(message.Unavailable, plural.Of(more, "more broker")+", which hopwire list --json names")
	}
	if c.Crossed > 0 {
		add(message.IllegalState, plural.Of(c.Crossed, "message")+" crossed a bridge meanwhile, so some"+
			" may have been missed or taken twice; to prevent that, first pause the queue on all brokers")
	}
	return errors.Join(causes...)
}

// Label names what a total is of, so that a part is not taken for the whole.
func (c *Coverage) Label() string {
	if c.Complete && len(c.Linked) > 0 {
		return "this cluster, without the linked " + operate.SomeNames(c.Linked)
	}
	if c.Complete {
		return "all brokers"
	}
	return "INCOMPLETE total"
}

// Join adds the gaps of another result that belongs to the same command.
func (c *Coverage) Join(other *Coverage) {
	c.Complete = c.Complete && other.Complete
	c.Crossed += other.Crossed
	c.Linked = slices.Compact(slices.Sorted(slices.Values(slices.Concat(c.Linked, other.Linked))))
	for _, u := range other.Unanswered {
		isNamed := func(x operate.Unanswered) bool { return x.Broker == u.Broker }
		if !slices.ContainsFunc(c.Unanswered, isNamed) {
			c.Unanswered = append(c.Unanswered, u)
		}
	}
}

// From names the broker that an item or a part of a result belongs to.
type From struct {
	Broker string `json:"broker"`
}

func (f *From) setBroker(name string) { f.Broker = name }

// part is a pointer to a type that embeds From.
type part[T any] interface {
	*T
	setBroker(name string)
}

// Share is one broker's part of a list.
type Share struct {
	From
	Total int64 `json:"total"`
}
