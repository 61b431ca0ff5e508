package pairings

// unplayed lists the scripts that cannot be compared with ActiveMQ 5.17, with the reason.
var unplayed = map[string]string{
	"replay/delay-prevents-bouncing": "what its flapping consumers get depends on real time",

	"selectors/unmatched-message-does-not-move": "ActiveMQ lets the message wait elsewhere",
	"links/forwards-are-not-uncommitted-sends":  "maxUncommittedCount is newer",

	"routing/mesh-with-ttl-2-serves-subscribers-once":  "ActiveMQ's network durables depend on timing",
	"durable/static-bridge-uses-premade-subscriptions": "its client ids name brokers of the script",
}
