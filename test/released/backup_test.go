package released

import (
	"bytes"
	"path/filepath"
	"strings"
	"testing"

	"hopwire/internal/persistence/backup"
	"hopwire/internal/store/disk"
	"hopwire/internal/store/mem"
	"hopwire/test/kit/must"
)

// Real brokers wrote these stores, so their headers and topic logs are as a backup meets them.
func TestEveryStoredFormatIsBackedUpWithoutLoss(t *testing.T) {
	t.Parallel()
	names, err := filepath.Glob("testdata/*.tar.gz")
	must.OK(t, err)
	for _, name := range names {
		data := unpack(t, strings.TrimSuffix(filepath.Base(name), ".tar.gz"))
		formats, err := filepath.Glob(filepath.Join(data, "*", "format"))
		if err != nil || len(formats) == 0 {
			t.Fatal("no store in", name, err)
		}
		for _, format := range formats {
			from, err := disk.Open(t.Context(), disk.Options{Dir: filepath.Dir(format), ReserveBytes: -1})
			must.OK(t, err)
			var first, second bytes.Buffer
			must.OK(t, backup.Write(t.Context(), &first, from, backup.Info{}))
			must.OK(t, from.Close())
			to := mem.New()
			s, err := backup.Restore(t.Context(), bytes.NewReader(first.Bytes()), to,
				backup.RestoreOptions{})
			must.OK(t, err)
			must.OK(t, backup.Write(t.Context(), &second, to, backup.Info{}))
			again, err := backup.Verify(t.Context(), &second, nil)
			must.OK(t, err)
			if s.LossCount+again.LossCount > 0 || again.String() != s.String() {
				t.Errorf("%s has %s and the losses %v; restored, it has %s", format, s, s.Losses, again)
			}
		}
	}
}
