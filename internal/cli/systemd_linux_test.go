package cli

import (
	"os"
	"path/filepath"
	"testing"

	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
)

func TestWritingAFileCountsAsProgress(t *testing.T) {
	_, err := os.Stat("/proc/self/io")
	need.Feature(t, err == nil, "a kernel that counts the bytes of a process")
	before := transferredBytes()
	must.OK(t, os.WriteFile(filepath.Join(t.TempDir(), "f"), make([]byte, progressBytes), 0o600))
	if n := transferredBytes() - before; n < progressBytes {
		t.Errorf("the process has transferred %d bytes", n)
	}
}
