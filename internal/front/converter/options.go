package converter

import (
	"math"
	"strconv"
	"strings"

	"hopwire/internal/domain/message"
	"hopwire/internal/netio/transport"
)

// defaultFrameLimit is the same as for OpenWire connectors.
const defaultFrameLimit = 100 << 20

// largestFrame is the limit if a connector asks for none. Sizes are 32-bit numbers.
const largestFrame = math.MaxInt32 - 2<<20

// FrameLimit returns a connector's maxFrameSize in bytes.
func FrameLimit(o transport.Options) (int, error) {
	if strings.EqualFold(o.WireFormat["maxFrameSizeEnabled"], "false") {
		return largestFrame, nil
	}
	return Size(o, "maxFrameSize", defaultFrameLimit)
}

// Size returns an option that is a number of bytes.
func Size(o transport.Options, name string, byDefault int) (int, error) {
	text, set := o.ProtocolOption(name)
	if !set {
		return byDefault, nil
	}
	n, err := strconv.ParseInt(text, 10, 64)
	if err != nil || n < 1 {
		return 0, message.Errorf(message.Protocol, "option %s: %q is not a positive whole number",
			name, text)
	}
	return int(min(n, largestFrame)), nil
}

// MapsLikeActiveMQ reports whether a connector has activeMQMapping=true. It then also follows
// ActiveMQ where that changes a value, or delays or expires a message.
func MapsLikeActiveMQ(o transport.Options) bool {
	return strings.EqualFold(o.Protocol["activeMQMapping"], "true")
}

// ShowsLikeActiveMQ reports whether consumers see a message's class and id in ActiveMQ's form. They
// do unless the connector has activeMQMapping=false.
func ShowsLikeActiveMQ(o transport.Options) bool {
	return !strings.EqualFold(o.Protocol["activeMQMapping"], "false")
}
