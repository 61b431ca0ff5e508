package policy

import "hopwire/internal/domain/message"

// Virtual holds the destinationInterceptors: the rules that pass a message on to other
// destinations.
type Virtual struct {
	Topics     []VirtualTopic
	Composites []Composite
	Mirrors    []Mirror

	// Demand (useVirtualDestSubs) advertises a consumer of a target to peers as demand for the virtual
	// destination. With DemandOnCreation, the existence of a target queue is demand too.
	Demand, DemandOnCreation bool

	Cache *SelectorCache // nil without the plugin
}

// SelectorCache is the virtualSelectorCacheBrokerPlugin.
type SelectorCache struct {
	Single          bool // keep only the latest selector of each queue
	IgnoreWildcards bool // do not cache selectors with a LIKE wildcard
}

// VirtualTopic is a virtualTopic rule. A message sent to topic T is copied to every existing queue
// named Prefix + T + Postfix.
type VirtualTopic struct {
	Name            string // the topics; may be a pattern
	Prefix, Postfix string // a "*" element matches any element
	SelectorAware   bool   // copy only to queues with a matching consumer
	Local           bool   // do not copy messages that have crossed a bridge
	// DropOnResourceLimit skips a full queue that has sendFailIfNoSpace, instead of failing the send.
	DropOnResourceLimit    bool
	SetOriginalDestination bool // set originalDestination of the copies to the topic
}

// BuiltInVirtualTopic is the rule of a broker without destinationInterceptors.
func BuiltInVirtualTopic() VirtualTopic {
	return VirtualTopic{Name: "VirtualTopic.>", Prefix: "Consumer.*.", SetOriginalDestination: true}
}

// Composite is a compositeQueue or compositeTopic.
type Composite struct {
	Name        message.Destination // may be a pattern
	ForwardTo   []Forward
	ForwardOnly bool // keep no copy in the composite itself
	// SendWhenNotMatched keeps a copy exactly when no target matched. It overrides ForwardOnly.
	SendWhenNotMatched bool
}

// Forward is one target of a Composite.
type Forward struct {
	To       message.Destination
	Selector string // "" matches every message
}

// Mirror is a mirroredQueue rule. A message for queue Q is also published to the topic Prefix + Q +
// Postfix.
type Mirror struct {
	Prefix, Postfix string
	Temps           bool // also mirror temporary queues (useTempMirroredQueues)
}

// MirrorPrefix is the default of Mirror.Prefix.
const MirrorPrefix = "VirtualTopic.Mirror."
