package pairings

// unplayed are the scripts that ActiveMQ 5.17 cannot take part in.
var unplayed = map[string]string{
	"n246": "maxUncommittedCount is newer",
}

// explained are the answers that a race in ActiveMQ decides, by script and pairing.
var explained = map[string]string{
	"n313 HA": "(ActiveMQ refuses a reply that is quicker than its temporary queue)",
	"n153 HA": "(ActiveMQ drops a reply that is quicker than its topic's subscriber)",
}
