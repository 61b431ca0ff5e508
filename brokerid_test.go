package hopwire

import (
	"regexp"
	"strconv"
	"testing"
	"time"

	"hopwire/internal/message"
)

// NetTxConnection of Apache.NMS parses the last four numbers as Int32, Int64, Int16 and Int16.
func TestNewBrokerIDsAreUniqueAndHaveTheNumbersThatNMSParses(t *testing.T) {
	shape := regexp.MustCompile(`^ID:.+-(\d+)-(\d+)-(\d+):(\d+)$`)
	now, seen := time.Now(), map[message.BrokerID]bool{}
	for range 1<<15 + 1 {
		id := newBrokerID(now)
		numbers := shape.FindStringSubmatch(string(id))
		if numbers == nil || seen[id] {
			t.Fatalf("%s has another shape, or was made before", id)
		}
		for i, bits := range []int{32, 64, 16, 16} {
			if _, err := strconv.ParseInt(numbers[i+1], 10, bits); err != nil {
				t.Fatalf("%s: %v", id, err)
			}
		}
		seen[id] = true
	}
}
