package primitive

import (
	"encoding/binary"
	"runtime"
	"testing"
)

func TestTheCountsOfNestedListsAndMapsAllocateLittleBeforeTheirElementsAreRead(t *testing.T) {
	for _, code := range []Code{CodeList, CodeMap} {
		var raw []byte
		for range 100 {
			raw = binary.BigEndian.AppendUint32(append(raw, byte(code)), 300_000)
			if code == CodeMap {
				raw = append(raw, 0, 0) // an empty key
			}
		}
		raw = append(append(raw, 0xff), make([]byte, 1<<20)...) // no type has that code
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		_, err := ParseStream(raw)
		runtime.ReadMemStats(&after)
		if used := after.TotalAlloc - before.TotalAlloc; err == nil || used > 16<<20 {
			t.Errorf("type %d: allocated %d bytes, and returned %v", code, used, err)
		}
	}
}
