package pairings

// unplayed are the scripts that ActiveMQ 5.17 cannot take part in.
var unplayed = map[string]string{
	"n246": "maxUncommittedCount is newer",
}
