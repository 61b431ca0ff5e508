package policy

import "hopwire/internal/message"

// Virtual is what destinationInterceptors says: where else a message goes than where it was sent.
type Virtual struct {
	Topics     []VirtualTopic
	Composites []Composite
	Mirrors    []Mirror

	// Demand has peers told of a target's consumer as of one of the virtual destination
	// (useVirtualDestSubs), and DemandOnCreation then of a target that is a queue itself.
	Demand, DemandOnCreation bool

	Cache *SelectorCache // nil for none
}

// SelectorCache is the virtualSelectorCacheBrokerPlugin.
type SelectorCache struct {
	Single          bool // a queue's latest selector replaces the one before
	IgnoreWildcards bool // selectors with a wildcard of LIKE are not cached
}

// VirtualTopic is a virtualTopic: what is sent to topic T is copied to each queue that exists and
// is called Prefix + T + Postfix.
type VirtualTopic struct {
	Name            string // of the topics, also a pattern
	Prefix, Postfix string // an element "*" stands for any
	SelectorAware   bool   // only to queues with a consumer that takes the message
	Local           bool   // not what came over a bridge
	// DropOnResourceLimit leaves out a full queue that has sendFailIfNoSpace; else the send fails.
	DropOnResourceLimit    bool
	SetOriginalDestination bool // the copies name the topic so
}

// BuiltInVirtualTopic is the rule of a broker without destinationInterceptors.
func BuiltInVirtualTopic() VirtualTopic {
	return VirtualTopic{Name: "VirtualTopic.>", Prefix: "Consumer.*.", SetOriginalDestination: true}
}

// Composite is a compositeQueue or compositeTopic.
type Composite struct {
	Name        message.Destination // also a pattern
	ForwardTo   []Forward
	ForwardOnly bool // it keeps no copy itself
	// SendWhenNotMatched keeps a copy just when no target took one, whatever ForwardOnly says.
	SendWhenNotMatched bool
}

// Forward is one target of a Composite.
type Forward struct {
	To       message.Destination
	Selector string // "" takes all
}

// Mirror is a mirroredQueue: what comes to queue Q also goes to topic Prefix + Q + Postfix.
type Mirror struct {
	Prefix, Postfix string
	Temps           bool // of temporary queues, too (useTempMirroredQueues)
}

// MirrorPrefix is a Mirror's by default.
const MirrorPrefix = "VirtualTopic.Mirror."
