package cli

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"hopwire/test/kit/must"
	"hopwire/test/kit/wait"
)

// openTerminal returns the two ends of a pseudo-terminal.
func openTerminal(t *testing.T) (keyboard, input *os.File) {
	keyboard = must.Get(os.OpenFile("/dev/ptmx", os.O_RDWR|unix.O_NOCTTY, 0))(t)
	t.Cleanup(func() { keyboard.Close() })
	must.OK(t, unix.IoctlSetPointerInt(int(keyboard.Fd()), unix.TIOCSPTLCK, 0))
	number := must.Get(unix.IoctlGetInt(int(keyboard.Fd()), unix.TIOCGPTN))(t)
	input = must.Get(os.OpenFile(fmt.Sprint("/dev/pts/", number), os.O_RDWR|unix.O_NOCTTY, 0))(t)
	t.Cleanup(func() { input.Close() })
	return keyboard, input
}

func TestACommandSparesTheMessagesThatArriveAfterItsQuestion(t *testing.T) {
	t.Parallel()
	startLinked(t, "b", startLinked(t, "a"))
	repeatUntil(t, exitDone, `^broker b .*^all brokers`, always("list", "queues", "--all-brokers"))
	for i, c := range []struct {
		command, lateOn, want string
		code, left            int // left counts the messages on lateOn
	}{
		{"purge -b a", "a", `on broker a \(2 messages.* 2 messages deleted`, exitDone, 1},
		{"purge -b a --selector n=1", "a", `\(1 of 2 messages.* 1 message deleted`, exitDone, 2},
		{"delete -b a", "a", `\(2 messages.*have arrived since it was counted`, exitFailed, 3},
		{"purge --all-brokers", "b", `on broker a \(2 messages.* 2 messages deleted`, exitDone, 1},
		{"purge --all-brokers --grep one", "a", `\(1 of 2 messages.* 1 message deleted`, exitDone, 2},
	} {
		queue := fmt.Sprint("Q", i)
		expect(t, exitDone, ``, "send", queue, "one", "-p", "n:int=1", "-b", "a")
		expect(t, exitDone, ``, "send", queue, "two", "-b", "a")
		keyboard, input := openTerminal(t)
		var out wait.Output
		exit := make(chan int, 1)
		go func() { exit <- runMain(t, append(strings.Fields(c.command), queue), input, &out, &out) }()
		wait.For(t, wait.Timeout, "the question", func() (string, bool) {
			return out.String(), strings.Contains(out.String(), "[y/N]")
		})
		expect(t, exitDone, ``, "send", queue, "one", "-p", "n:int=1", "-b", c.lateOn)
		must.Get(keyboard.WriteString("y\n"))(t)
		code := <-exit
		if code != c.code || !regexp.MustCompile("(?s)"+c.want).MatchString(out.String()) {
			t.Errorf("%s exits with %d and prints %s", c.command, code, out.String())
		}
		expect(t, exitDone, fmt.Sprintf(`: %d message`, c.left), "browse", queue, "--count", "-b",
			c.lateOn)
	}
}
