package sqlstore

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
)

// findPredecessor locks the file at path, and writes epoch into it. It returns the epoch that was
// there if its owner is certain to have ended, and otherwise 0. The lock lasts until release.
//
// A free lock proves that only for the same file under the same kernel: the file may have been
// copied, or be on a shared disk. So it also says which file and kernel it was written on.
//
// Any failure only means that a lease is waited for.
func findPredecessor(path string, epoch int64) (predecessor int64, release func()) {
	boot, err := os.ReadFile("/proc/sys/kernel/random/boot_id")
	if path == "" || err != nil || os.MkdirAll(filepath.Dir(path), 0o750) != nil {
		return 0, func() {}
	}
	f, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE|syscall.O_NOFOLLOW, 0o600)
	if err != nil {
		return 0, func() {}
	}
	release = func() { _ = f.Close() } // nothing is lost with its content
	var stat syscall.Stat_t
	if fd := int(f.Fd()); syscall.Flock(fd, syscall.LOCK_EX|syscall.LOCK_NB) != nil ||
		syscall.Fstat(fd, &stat) != nil {
		return 0, release
	}
	here := fmt.Sprintf("%s %d %d ", strings.TrimSpace(string(boot)), stat.Dev, stat.Ino)
	content, _ := io.ReadAll(io.LimitReader(f, 200))
	if text, same := strings.CutPrefix(string(content), here); same {
		predecessor, _ = strconv.ParseInt(text, 10, 64) // 0 if it is damaged
	}
	if f.Truncate(0) == nil {
		_, _ = f.WriteAt([]byte(here+strconv.FormatInt(epoch, 10)), 0)
	}
	return predecessor, release
}
