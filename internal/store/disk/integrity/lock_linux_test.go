package integrity

import (
	"syscall"
	"testing"
)

// The limit applies to the whole process, so this test must not be parallel.
func TestRunningOutOfFileDescriptorsDoesNotLoseTheLock(t *testing.T) {
	lock, _, err := Lock(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	defer lock.Close()
	var limit syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit); err != nil {
		t.Fatal(err)
	}
	if err := syscall.Setrlimit(syscall.RLIMIT_NOFILE, &syscall.Rlimit{Max: limit.Max}); err != nil {
		t.Fatal(err)
	}
	checked := lock.(*Held).Check()
	if err := syscall.Setrlimit(syscall.RLIMIT_NOFILE, &limit); err != nil {
		t.Fatal(err)
	}
	if checked != nil {
		t.Errorf("the lock counts as lost: %v", checked)
	}
}
