package network

import (
	"strconv"
	"strings"
)

// AskTime is the text of a ControlCommand that asks a Hopwire peer for its clock. It is said only
// to one whose hello had that, and answered at once with TellTime.
const AskTime = talkPrefix + talkVersion + " time"

// TellTime is the answer to AskTime; wall is in ms since the epoch.
func TellTime(wall int64) string { return AskTime + " " + strconv.FormatInt(wall, 10) }

// ToldTime reads such an answer.
func ToldTime(text string) (wall int64, ok bool) {
	number, ok := strings.CutPrefix(text, AskTime+" ")
	if !ok {
		return 0, false
	}
	wall, err := strconv.ParseInt(number, 10, 64)
	return wall, err == nil
}
