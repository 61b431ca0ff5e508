package console

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"hopwire/client"
	"hopwire/test/interop/broker"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
)

func TestADiskThatOtherFilesFillIsExplainedInTheBrowser(t *testing.T) {
	need.Slow(t)
	need.Chromium(t)
	need.Root(t)
	disk := t.TempDir()
	if err := syscall.Mount("tmpfs", disk, "tmpfs", 0, "size=200m"); err != nil {
		need.Feature(t, false, "mounting a small file system: "+err.Error())
	}
	t.Cleanup(func() { must.OK(t, syscall.Unmount(disk, syscall.MNT_DETACH)) })
	b, console := startWithConsole(t, broker.Options{Name: "full", Config: fmt.Sprintf(
		`<broker xmlns="http://activemq.apache.org/schema/core" brokerName="full" dataDirectory="%s">
		<transportConnectors><transportConnector uri="tcp://127.0.0.1:{port}"/></transportConnectors>
		</broker>`, disk)})
	connect(t, b, "shop").send("ActiveMQ.DLQ", client.NewText("late"))

	var space syscall.Statfs_t
	must.OK(t, syscall.Statfs(disk, &space))
	const left = 4 << 20
	other := must.Get(os.Create(filepath.Join(disk, "other")))(t)
	must.OK(t, errors.Join(
		syscall.Fallocate(int(other.Fd()), 0, 0, int64(space.Bavail)*space.Bsize-left), other.Close()))
	runSteps(t, "disk.js", map[string]string{"console": console})
}
