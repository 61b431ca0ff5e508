package pairings

// unplayed lists the scripts that cannot be compared with ActiveMQ 5.17, with the reason.
var unplayed = map[string]string{
	"n045": "what its flapping consumers get depends on real time",
	"n197": "it shows where a message waits here, which ActiveMQ decides otherwise",
	"n246": "maxUncommittedCount is newer",
	"n287": "which network durables ActiveMQ creates in a ring depends on timing",
	"n291": "its client ids have the names of brokers, which are others here",
}
