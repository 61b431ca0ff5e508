package codec

import (
	"fmt"
	"strings"
)

// Descriptor is the number of a described type.
type Descriptor uint64

// The sections of a message, in the order that they must have.
const (
	HeaderSection Descriptor = 0x70 + iota
	DeliveryAnnotationsSection
	MessageAnnotationsSection
	PropertiesSection
	ApplicationPropertiesSection
	DataSection
	SequenceSection
	ValueSection
	FooterSection
)

// The kinds of a State.
const (
	Received Descriptor = 0x23
	Accepted Descriptor = 0x24
	Rejected Descriptor = 0x25
	Released Descriptor = 0x26
	Modified Descriptor = 0x27
	Declared Descriptor = 0x33
)

// The kinds of a Terminus.
const (
	Source      Descriptor = 0x28
	Target      Descriptor = 0x29
	Coordinator Descriptor = 0x30
)

// Other described types.
const (
	DeleteOnClose  Descriptor = 0x2b // the lifetime policy of a dynamic node
	Declare        Descriptor = 0x31
	Discharge      Descriptor = 0x32
	NoLocalFilter  Descriptor = 0x0000468c_00000003
	SelectorFilter Descriptor = 0x0000468c_00000004
)

const (
	descOpen           Descriptor = 0x10
	descBegin          Descriptor = 0x11
	descAttach         Descriptor = 0x12
	descFlow           Descriptor = 0x13
	descTransfer       Descriptor = 0x14
	descDisposition    Descriptor = 0x15
	descDetach         Descriptor = 0x16
	descEnd            Descriptor = 0x17
	descClose          Descriptor = 0x18
	descError          Descriptor = 0x1d
	descTransactional  Descriptor = 0x34
	descSASLMechanisms Descriptor = 0x40
	descSASLInit       Descriptor = 0x41
	descSASLChallenge  Descriptor = 0x42
	descSASLResponse   Descriptor = 0x43
	descSASLOutcome    Descriptor = 0x44
)

// descriptorNames has the symbols that a peer may use in place of the numbers.
var descriptorNames = map[Descriptor]string{
	descOpen: "amqp:open:list", descBegin: "amqp:begin:list", descAttach: "amqp:attach:list",
	descFlow: "amqp:flow:list", descTransfer: "amqp:transfer:list",
	descDisposition: "amqp:disposition:list", descDetach: "amqp:detach:list",
	descEnd: "amqp:end:list", descClose: "amqp:close:list", descError: "amqp:error:list",

	Received: "amqp:received:list", Accepted: "amqp:accepted:list", Rejected: "amqp:rejected:list",
	Released: "amqp:released:list", Modified: "amqp:modified:list", Declared: "amqp:declared:list",
	descTransactional: "amqp:transactional-state:list",

	Source: "amqp:source:list", Target: "amqp:target:list", Coordinator: "amqp:coordinator:list",
	DeleteOnClose: "amqp:delete-on-close:list",
	Declare:       "amqp:declare:list", Discharge: "amqp:discharge:list",
	NoLocalFilter:  "apache.org:no-local-filter:list",
	SelectorFilter: "apache.org:selector-filter:string",

	descSASLMechanisms: "amqp:sasl-mechanisms:list", descSASLInit: "amqp:sasl-init:list",
	descSASLChallenge: "amqp:sasl-challenge:list", descSASLResponse: "amqp:sasl-response:list",
	descSASLOutcome: "amqp:sasl-outcome:list",

	HeaderSection: "amqp:header:list", DeliveryAnnotationsSection: "amqp:delivery-annotations:map",
	MessageAnnotationsSection:    "amqp:message-annotations:map",
	PropertiesSection:            "amqp:properties:list",
	ApplicationPropertiesSection: "amqp:application-properties:map",
	DataSection:                  "amqp:data:binary", SequenceSection: "amqp:amqp-sequence:list",
	ValueSection: "amqp:amqp-value:*", FooterSection: "amqp:footer:map",
}

var descriptorsByName = func() map[string]Descriptor {
	byName := make(map[string]Descriptor, len(descriptorNames))
	for d, name := range descriptorNames {
		byName[name] = d
	}
	return byName
}()

// Symbol returns the descriptor's symbolic form, such as "amqp:accepted:list".
func (d Descriptor) Symbol() string { return descriptorNames[d] }

// String returns the type's name in the standard, such as "accepted".
func (d Descriptor) String() string {
	if name, known := descriptorNames[d]; known {
		return strings.Split(name, ":")[1]
	}
	return fmt.Sprintf("unknown type 0x%x", uint64(d))
}
