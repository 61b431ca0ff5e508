package platforms

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"hopwire/test/kit/must"
)

// local is the address of the starter configuration. The tests have a network of their own.
const local = "tcp://127.0.0.1:61616"

// unpackARM64 returns the directory of the unpacked archive, and a function that runs its program.
func unpackARM64(t *testing.T) (dir string, hopwire func(args ...string) *exec.Cmd) {
	dir = extract(t, artifact(t, "*-linux-arm64.tar.gz"))
	return dir, func(args ...string) *exec.Cmd {
		cmd := exec.Command("qemu-aarch64", append([]string{"./hopwire"}, args...)...)
		cmd.Dir = dir
		cmd.Env = []string{"HOPWIRE_RUNTIME_DIR=" + filepath.Join(dir, "run")}
		return cmd
	}
}

func TestTheARM64ArchiveSurvivesAKill(t *testing.T) {
	_, hopwire := unpackARM64(t)
	broker := startBroker(t, hopwire("start", "conf/activemq.xml"))
	l := startSender(t, local, "ledger")
	broker.Kill()
	broker = startBroker(t, hopwire("start", "conf/activemq.xml"))
	l.finish()
	l.check(local)
	expectText(t, run(t, hopwire("stop")), "stopped")
	if code := broker.Wait(t); code != 0 {
		t.Errorf("the broker exits with %d", code)
	}
}

func TestTheLedgerFindsTheLossOfAnARM64BrokersDisk(t *testing.T) {
	dir, hopwire := unpackARM64(t)
	broker := startBroker(t, hopwire("start", "conf/activemq.xml"))
	l := startSender(t, local, "ledger")
	broker.Kill()
	must.OK(t, os.RemoveAll(filepath.Join(dir, "data")))
	startBroker(t, hopwire("start", "conf/activemq.xml"))
	l.finish()
	if f := l.audit(local); f.Missing < 100 {
		t.Errorf("the ledger finds only %+v", f)
	}
}
