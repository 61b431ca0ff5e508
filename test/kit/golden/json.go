package golden

import (
	"bytes"
	"encoding/json"
	"testing"
)

// JSON fails the test unless text, decoded into a T and encoded again, is the same apart from white
// space. A field of T that was renamed, removed or given another type therefore fails it.
func JSON[T any](t testing.TB, text string) {
	t.Helper()
	var want bytes.Buffer
	if err := json.Compact(&want, []byte(text)); err != nil {
		t.Fatal(err)
	}
	var value T
	if err := json.Unmarshal(want.Bytes(), &value); err != nil {
		t.Fatalf("%s: %v", &want, err)
	}
	got, err := json.Marshal(&value)
	if err != nil || !bytes.Equal(got, want.Bytes()) {
		t.Errorf("%T has changed its encoding (%v):\n got %s\nwant %s", value, err, got, &want)
	}
}
