package bench

import (
	"bufio"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"hopwire/test/bench/load"
	"hopwire/test/interop/broker"
)

// syncedSends are sent to see whether a broker syncs: persistent, each after the confirmation of
// the one before, and with no consumer that could spare it the writing.
const syncedSends = 200

// syncs counts the calls of fsync and fdatasync that the broker of a load makes for syncedSends. An
// error says why this machine cannot count them.
func (l *lab) syncs(o load.Options) (int, error) {
	file := filepath.Join(l.t.TempDir(), "calls")
	cmd := exec.CommandContext(l.step(), "strace", "-f", "-e", "trace=fsync,fdatasync", "-o", file,
		"-p", fmt.Sprint(o.PIDs[0]))
	stderr, err := cmd.StderrPipe()
	l.check(err)
	if err := cmd.Start(); err != nil {
		return 0, err
	}
	if said, _ := bufio.NewReader(stderr).ReadString('\n'); !strings.Contains(said, "attached") {
		return 0, fmt.Errorf("%s: %w", strings.TrimSpace(said), cmd.Wait())
	}
	l.fill(o, syncedSends)
	l.check(cmd.Process.Signal(os.Interrupt))
	_ = cmd.Wait() // it ends by that signal
	calls, err := os.ReadFile(file)
	l.check(err)
	return strings.Count(string(calls), "sync("), nil
}

// checkSyncs prints how often a broker syncs. One that confirms without is not fit to be compared.
func (l *lab) checkSyncs(k broker.Kind) {
	n, err := l.syncs(l.aim(synced, l.chain(k)...))
	fmt.Fprintf(l.out, "* %s: %s\n", l.title(k), tellSyncs(n, err))
	if err == nil && n < syncedSends {
		l.t.Errorf("%s confirms sends that it has not synced", k)
	}
}

func tellSyncs(n int, err error) string {
	if err != nil {
		return fmt.Sprintf("Counting its syncs is skipped: %v.", err)
	}
	return fmt.Sprintf("%d fsync or fdatasync for %d confirmed sends without a consumer.",
		n, syncedSends)
}
