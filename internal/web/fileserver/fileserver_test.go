package fileserver

import (
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/iotest"
	"time"
)

type recorder struct{ *httptest.ResponseRecorder }

func (recorder) SetReadDeadline(time.Time) error { return nil }

func TestAFailedUploadLeavesNothingBehind(t *testing.T) {
	dir := t.TempDir()
	abandoned, old := filepath.Join(dir, uploadPrefix+"crash"), time.Now().Add(-2*abandonedAfter)
	if err := os.WriteFile(abandoned, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if err := os.Chtimes(abandoned, old, old); err != nil {
		t.Fatal(err)
	}
	for want, body := range map[int]io.Reader{
		http.StatusInsufficientStorage: strings.NewReader(strings.Repeat("x", 5*chunkBytes)),
		http.StatusBadRequest: io.MultiReader(strings.NewReader("x"),
			iotest.ErrReader(io.ErrUnexpectedEOF)),
	} {
		free := int64(minFreeBytes + 3*chunkBytes)
		f := New(Options{Dir: dir, Free: func(string) int64 {
			free -= chunkBytes
			return free
		}}, slog.New(slog.DiscardHandler))
		status, text := f.Serve(recorder{httptest.NewRecorder()},
			httptest.NewRequest(http.MethodPut, "/", body), "f")
		files, err := os.ReadDir(dir)
		if status != want || len(files) != 0 || err != nil {
			t.Errorf("%d %s, want %d; the folder has %v: %v", status, text, want, files, err)
		}
	}
}
