package explanation

import (
	"strings"

	"hopwire/internal/broker/network/sessions"
	"hopwire/internal/domain/message"
	"hopwire/internal/manage"
)

// Spellings returns the destinations that an MQTT client means by a text, the likeliest first. The
// name of a queue or topic may contain slashes too, so try the text itself before them.
func Spellings(text string) []message.Destination {
	filter := strings.TrimPrefix(text, "topic://")
	if shared, ok := strings.CutPrefix(filter, "$share/"); ok {
		_, filter, _ = strings.Cut(shared, "/")
	}
	if strings.Contains(filter, "://") || !strings.ContainsAny(filter, "/#+") {
		return nil
	}
	name := sessions.DestinationName(filter)
	return []message.Destination{
		{Kind: message.Topic, Name: name},
		{Kind: message.Topic, Name: sessions.VirtualPrefix + name},
	}
}

// HasOnlyDenials reports whether a broker knows a name only from requests that it has denied. Every
// destination that it has, has a policy.
func HasOnlyDenials(x *manage.Explanation) bool {
	return len(x.Refused) > 0 && len(x.Rows) == 0 && x.Policy == ""
}
