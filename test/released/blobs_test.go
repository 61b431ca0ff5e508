package released

import (
	"bytes"
	"fmt"
	"path/filepath"
	"testing"

	"hopwire/internal/store"
	"hopwire/internal/store/disk"
	"hopwire/test/kit/must"
)

// The sample has a body and a body in pieces in a blob file, and two more in the write-ahead log.
func TestAStoreWithBlobFilesOpensWhole(t *testing.T) {
	dir := filepath.Join(unpack(t, "format11-blobs"), "a")
	s, err := disk.Open(t.Context(), disk.Options{Dir: dir})
	must.OK(t, err)
	defer s.Close()
	page, err := s.Page(store.PageRequest{Dest: 1, From: 1, To: 100})
	sizes := []int{5000, 200_000, 5000, 200_000}
	if err != nil || len(page) != len(sizes) {
		t.Fatalf("%d messages, %v", len(page), err)
	}
	for i, got := range page {
		word := fmt.Append(nil, "body", i+1)
		must.OK(t, got.Damage)
		if !bytes.Equal(got.Message.Content, bytes.Repeat(word, sizes[i]/len(word))) {
			t.Errorf("message %d has another body", got.Seq)
		}
	}
}
