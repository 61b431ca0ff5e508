package inspect

import (
	"slices"
	"strings"

	"hopwire/internal/broker/virtual"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
)

// Rules are the settings that are in force for one destination, which need not exist.
type Rules struct {
	Policy *policy.Entry
	// Virtual has the rules that apply to its messages, and the virtual topics that feed it.
	Virtual policy.Virtual
	// HasTargets means that these rules copy its messages to some other destination.
	HasTargets bool
	// Source is the virtual topic that feeds a queue. If there is none, Unfed is a topic to which
	// clients publish, and whose name the queue's ends with. Both may be zero.
	Source, Unfed message.Destination
	// IsSourceBridged means that peers have forwarded messages of Source here.
	IsSourceBridged bool
}

// RulesOf returns the rules for a destination.
func (in *Inspector) RulesOf(name message.Destination) Rules {
	table := in.Dests.Virtual()
	isOther := func(t virtual.Target) bool { return t.To != name }
	r := Rules{Policy: in.Dests.Policies().Find(name),
		HasTargets: slices.ContainsFunc(table.Reach(name), isOther)}
	r.Virtual, r.Source = table.RulesOf(name)
	if d := in.Dests.Find(name); d != nil {
		r.Policy = d.Policy // after a reload, it may differ from the file's
	}
	if !r.Source.IsZero() {
		r.IsSourceBridged = in.UseOfTopic(r.Source).Received > 0
	} else if name.Kind == message.Queue {
		r.Unfed = in.publishedSuffixOf(name.Name)
	}
	return r
}

// publishedSuffixOf returns the topic with publishers whose name is the longest proper suffix of a
// name, in whole elements, or the zero value.
func (in *Inspector) publishedSuffixOf(name string) message.Destination {
	for {
		_, rest, hasMore := strings.Cut(name, ".")
		if !hasMore {
			return message.Destination{}
		}
		topic := message.Destination{Kind: message.Topic, Name: rest}
		if in.Dests.Find(topic) != nil && new(in.UseOfTopic(topic)).IsPublished() {
			return topic
		}
		name = rest
	}
}
