package deploy

import (
	"bufio"
	"cmp"
	"context"
	"crypto/rand"
	"encoding/base64"
	"io"
	"slices"
	"time"

	"hopwire/internal/base/rungroup"
	"hopwire/internal/base/terminal"
	"hopwire/internal/domain/message"
)

// A host is locked for as long as one ssh session stays open, and receives heartbeats. No file has
// to be removed afterwards, so a run that is killed leaves no lock behind.

// asRootWithInput is asRoot for a script of one line, which reads the rest of the input itself.
const asRootWithInput = `sh -c 's=; [ "$(id -u)" = 0 ] || s="sudo -n";` +
	` exec $s sh -c "read -r line; eval \"\$line\""'`

const (
	heartbeat = 10 * time.Second // hold_host gives up after a minute without one
	lockPoll  = time.Second
)

// lockHosts waits until this run has all its hosts. The caller must call unlock, even after an
// error.
func (d *deployment) lockHosts(ctx context.Context) (unlock func(), err error) {
	d.token = rand.Text()
	sessions := rungroup.New(ctx)
	unlock = func() {
		sessions.Stop()
		_ = sessions.Wait() // the sessions return no error
	}
	// With one order for all runs, two runs never wait for each other.
	for _, name := range slices.Sorted(slices.Values(d.Hosts)) {
		err := d.awaitLock(sessions, name)
		if err != nil {
			return unlock, err
		}
	}
	return unlock, nil
}

func (d *deployment) awaitLock(sessions *rungroup.Group, host string) error {
	begun := time.Now()
	announced := ""
	for {
		holder, err := d.tryLock(sessions, host)
		switch {
		case err != nil || holder == "":
			return err
		case time.Since(begun) > d.Timeout:
			return message.Errorf(message.Unavailable, "no host was changed, because %s is still locked by"+
				" %s; repeat the command when that has ended", host, holder)
		case announced == "":
			terminal.Fprintf(d.out, "%s: waiting for %s\n", host, holder)
			announced = holder
		}
		err = rungroup.Sleep(sessions.Context(), lockPoll)
		if err != nil {
			return err
		}
	}
}

// tryLock returns a description of the run that has a host, or "" if this run has it now.
func (d *deployment) tryLock(sessions *rungroup.Group, host string) (holder string, err error) {
	var s script
	s.call("hold_host", d.token, "the deployment that "+d.Author+" began at "+timeText(d.begun))
	ctx, kill := context.WithCancel(sessions.Context())
	cmd := sshCommand(ctx, host, asRootWithInput)
	var errOut limitedBuffer
	cmd.Stderr = &errOut
	input, _ := cmd.StdinPipe() // these fail only for a command that has started
	output, _ := cmd.StdoutPipe()
	// With the end of its input, the session unlocks the host before ssh exits.
	cmd.Cancel = input.Close
	err = cmd.Start()
	if err != nil {
		kill()
		return "", sshError(host, cmd, err, nil)
	}
	tooSlow := time.AfterFunc(d.Timeout, func() {
		kill()
		output.Close()
	})
	// If this write fails, ssh has ended, and its own message says why.
	_, _ = input.Write([]byte(`eval "$(echo ` + base64.StdEncoding.EncodeToString([]byte(s.source())) +
		` | base64 -d)"` + "\n"))
	r := firstReport(output)
	isInTime := tooSlow.Stop()
	if r.has("locked") && isInTime {
		isHeld := sessions.Go("lock of "+host, func(context.Context) error {
			defer kill()
			// If the session is lost, still_held tells the next step whether that matters.
			rungroup.Every(ctx, heartbeat, func() { _, _ = input.Write([]byte{'.'}) })
			_ = cmd.Wait()
			return nil
		})
		if isHeld {
			return "", nil
		}
	}
	input.Close()
	err = cmd.Wait()
	kill()
	switch {
	case sessions.Context().Err() != nil:
		return "", sessions.Context().Err()
	case !isInTime:
		return "", errTooSlow(host, d.Timeout)
	case r.has("busy"):
		return cmp.Or(r.text("busy"), "another deployment"), nil
	case err != nil:
		return "", sshError(host, cmd, err, errOut.data)
	}
	return "", errNoShell(host)
}

// firstReport skips what a login script prints. It returns nil if the output ends without a report.
func firstReport(output io.Reader) reports {
	for lines := bufio.NewScanner(output); lines.Scan(); {
		if r, _ := parseReports(lines.Bytes()); len(r) > 0 {
			return r
		}
	}
	return nil
}
