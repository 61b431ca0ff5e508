package heap

import (
	"runtime"
	"testing"
	"unsafe"

	"golang.org/x/sys/unix"

	"hopwire/test/kit/need"
)

// The runtime zeroes reused pages, which must not leave them resident.
func TestTheBallastIsNotResident(t *testing.T) {
	t.Setenv("GOGC", "")
	t.Setenv("GOMEMLIMIT", "")
	func() {
		used := make([]byte, ballastBytes)
		for i := range used {
			used[i] = 1
		}
		runtime.KeepAlive(used)
	}()
	runtime.GC()
	c := ballast()
	pages := make([]byte, len(c)/unix.Getpagesize())
	if _, _, err := unix.Syscall(unix.SYS_MINCORE, uintptr(unsafe.Pointer(&c[0])), uintptr(len(c)),
		uintptr(unsafe.Pointer(&pages[0]))); err != 0 {
		need.Feature(t, false, "mincore: "+err.Error())
	}
	resident := 0
	for _, p := range pages {
		resident += int(p & 1)
	}
	if resident > len(pages)/100 {
		t.Errorf("%d of %d pages are resident", resident, len(pages))
	}
}
