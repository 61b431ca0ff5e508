package deploy

import (
	"bytes"
	"cmp"
	"context"
	_ "embed" // for host.sh
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"strings"
	"time"

	"hopwire/internal/domain/message"
)

//go:embed host.sh
var hostFunctions string

// asRoot runs its input as a script. So no secret is on a command line, or in the log of sudo.
const asRoot = `sh -c 's=; [ "$(id -u)" = 0 ] || s="sudo -n"; exec $s sh -c "eval \"\$(cat)\""'`

const (
	sshFailed    = 255       // the exit code of ssh itself
	maxOutput    = 256 << 20 // of one script
	maxErrorText = 1000
)

// script is a sequence of calls to the functions of host.sh.
type script struct{ strings.Builder }

func (s *script) call(function string, args ...string) {
	s.WriteString(function)
	for _, arg := range args {
		s.WriteString(" '" + strings.ReplaceAll(arg, "'", `'\''`) + "'")
	}
	s.WriteString("\n")
}

// send calls a function with data as its input.
func (s *script) send(data []byte, function string, args ...string) {
	s.call(function+" <<'END_OF_DATA'", args...)
	s.WriteString(base64.StdEncoding.EncodeToString(data) + "\nEND_OF_DATA\n")
}

// reports has what a script has reported, by key.
type reports map[string][]byte

func (r reports) has(key string) bool { return r[key] != nil }

// text returns a report without the white space around it.
func (r reports) text(key string) string { return strings.TrimSpace(string(r[key])) }

// source returns the script with the functions. Without its closing brace, no part of it runs.
func (s *script) source() string {
	return "{\n" + strings.ReplaceAll(hostFunctions, "\r", "") + s.String() + "}\n"
}

func sshCommand(ctx context.Context, host, remote string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, "ssh", "-T", "-o", "ConnectTimeout=20", "-o",
		"ServerAliveInterval=10", host, remote)
	cmd.WaitDelay = time.Second // a ControlMaster may keep the pipes open
	return cmd
}

// run runs a script on a host.
func (s *script) run(ctx context.Context, host string, timeout time.Duration) (reports, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	cmd := sshCommand(ctx, host, asRoot)
	cmd.Stdin = strings.NewReader(s.source())
	var out, errOut limitedBuffer
	cmd.Stdout = &out
	cmd.Stderr = &errOut
	err := cmd.Run()
	if err == nil || errors.Is(err, exec.ErrWaitDelay) {
		return parseReports(out.data)
	}
	if ctx.Err() != nil {
		return nil, errTooSlow(host, timeout)
	}
	return nil, sshError(host, cmd, err, errOut.data)
}

func errTooSlow(host string, timeout time.Duration) error {
	return message.Errorf(message.Unavailable, "%s has not finished a step within %s; repeat the"+
		" command with a longer --timeout", host, timeout)
}

// sshError describes a command that has failed with err, and has printed errOut.
func sshError(host string, cmd *exec.Cmd, err error, errOut []byte) error {
	text := strings.Join(strings.Fields(string(errOut)), " ")
	text = cmp.Or(text[max(0, len(text)-maxErrorText):], err.Error())
	switch {
	case cmd.ProcessState == nil:
		return fmt.Errorf("cannot run ssh: %w; install OpenSSH's client", err)
	case cmd.ProcessState.ExitCode() == sshFailed:
		return message.Errorf(message.Unavailable, "cannot reach %s: %s; make \"ssh %s\" work, or"+
			" leave the host out with --skip %s", host, text, host, host)
	case strings.Contains(text, "sudo: a password is required"):
		return fmt.Errorf("%s: %s; log in as root, or allow sudo without a password", host, text)
	}
	return fmt.Errorf("%s: %s", host, text)
}

func errNoShell(host string) error {
	return fmt.Errorf("%s has not run the command; use a login with an ordinary shell", host)
}

func parseReports(output []byte) (reports, error) {
	all := reports{}
	for line := range bytes.Lines(output) {
		rest, isReport := strings.CutPrefix(strings.TrimSpace(string(line)), "hopwire-deploy ")
		if !isReport {
			continue
		}
		key, text, _ := strings.Cut(rest, " ")
		value, err := base64.StdEncoding.DecodeString(text)
		if err != nil {
			return nil, fmt.Errorf("a host's answer about %.80s is damaged: %w", key, err)
		}
		all[key] = value
	}
	return all, nil
}

// limitedBuffer takes up to maxOutput bytes.
type limitedBuffer struct{ data []byte }

func (b *limitedBuffer) Write(p []byte) (int, error) {
	if len(b.data)+len(p) > maxOutput {
		return 0, io.ErrShortBuffer
	}
	b.data = append(b.data, p...)
	return len(p), nil
}
