package retryfs

import (
	"bytes"
	"io"
	"syscall"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"hopwire/test/kit/must"
)

// grownLog is the result of growLog.
type grownLog struct {
	extensions int    // syncs that found the file longer than the previous one did
	tail       []byte // what follows the log in its file
}

// growLog appends about 1 MB to a log, with a sync after each write of this size, and checks that
// the file then begins with exactly those bytes. The log reuses a file with the content old, unless
// that is nil.
func growLog(t *testing.T, disk vfs.FS, size int, old []byte) (g grownLog) {
	t.Helper()
	fs := New(disk, NewSpaceMonitor(disk, Options{ReserveBytes: 1 << 20}), nil, false)
	f := must.Get(fs.Create("1.log", vfs.WriteCategoryUnspecified))(t)
	name := "1.log"
	if old != nil {
		must.Get(f.Write(old))(t)
		must.OK(t, f.Close())
		name = "2.log"
		f = must.Get(fs.ReuseForWrite("1.log", name, vfs.WriteCategoryUnspecified))(t)
	}
	var log []byte
	for i, length := 0, int64(len(old)); len(log) < 1e6; i++ {
		record := bytes.Repeat([]byte{byte(1 + i%200)}, size)
		log = append(log, record...)
		must.Get(f.Write(record))(t)
		must.OK(t, f.SyncData())
		if now := must.Get(f.Stat())(t).Size(); now > length {
			length = now
			g.extensions++
		}
	}
	must.OK(t, f.Close())
	content := must.Get(io.ReadAll(must.Get(disk.Open(name))(t)))(t)
	var hasLog bool
	if g.tail, hasLog = bytes.CutPrefix(content, log); !hasLog {
		t.Fatalf("the file does not begin with the writes of %d bytes", size)
	}
	return g
}

func roomyDisk() vfs.FS { return leaving{vfs.NewMem(), 1 << 30} }

func TestFewSmallSyncsExtendALog(t *testing.T) {
	for _, size := range []int{100, 1250, 4096, 20_000, smallSyncBytes} {
		for _, old := range [][]byte{nil, bytes.Repeat([]byte{0xff}, 300_001)} {
			g := growLog(t, roomyDisk(), size, old)
			if most := smallSyncBytes/size + 1_000_000/preparedBytes + 3; g.extensions > most {
				t.Errorf("%d syncs of %d bytes extend the log, want at most %d", g.extensions, size, most)
			}
			if len(g.tail) > preparedBytes+len(zeros) || len(bytes.Trim(g.tail, "\x00")) > 0 {
				t.Errorf("writes of %d bytes are followed by %d, which are too many or not zeros", size,
					len(g.tail))
			}
		}
	}
}

func TestALogGetsNoZerosThatItDoesNotNeedOrCannotAfford(t *testing.T) {
	failing := errorfs.Wrap(roomyDisk(), errorfs.InjectorFunc(func(op errorfs.Op) error {
		if op.Kind == errorfs.OpFileWriteAt {
			return syscall.ENOSPC
		}
		return nil
	}))
	for name, g := range map[string]grownLog{
		"large syncs":        growLog(t, roomyDisk(), smallSyncBytes+1, nil),
		"a nearly full disk": growLog(t, leaving{vfs.NewMem(), 2<<20 - 1}, 1250, nil),
		"failing writes":     growLog(t, failing, 1250, nil),
		"a long reused file": growLog(t, roomyDisk(), 1250, bytes.Repeat([]byte{0xff}, 1_100_000)),
	} {
		if bytes.IndexByte(g.tail, 0) >= 0 {
			t.Errorf("%s: the log is followed by zeros", name)
		}
	}
}
