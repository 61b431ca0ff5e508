package messaging

import (
	"bufio"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"hopwire/client"
	"hopwire/internal/base/plural"
	"hopwire/internal/cli/command"
	"hopwire/internal/domain/network"
	"hopwire/internal/manage/search"
)

// progressInterval is how often a search redraws its progress.
const progressInterval = 200 * time.Millisecond

// browseSearch applies --grep and --group in the client, so that they work with ActiveMQ too.
type browseSearch struct {
	matcher *search.Matcher
	filters bool // --grep or --group is given
	// wholeQueue is set if the command must see every message: it searches or exports.
	wholeQueue      bool
	examined, found int
	progress        command.Progress
	drawn           time.Time
}

func (c *Browse) newSearch(errOut io.Writer) (*browseSearch, error) {
	filter, err := c.Filter()
	if err != nil {
		return nil, err
	}
	x := &browseSearch{filters: c.Filters(), wholeQueue: c.Filters() || c.Export != nil,
		drawn: time.Now()}
	x.progress = command.Progress{Out: errOut, On: x.wholeQueue && command.IsTerminal(errOut)}
	x.matcher, err = search.NewMatcher(filter)
	return x, err
}

// clientID returns the client id with which Hopwire lifts maxBrowsePageSize, if that is needed.
func (x *browseSearch) clientID() string {
	return command.TextIf(x.wholeQueue, network.SearchPrefix+rand.Text())
}

// matches tests one message, and shows the progress.
func (x *browseSearch) matches(m *client.Message) bool {
	x.examined++
	matched := x.matcher.MatchesReceived(m)
	if matched {
		x.found++
	}
	if time.Since(x.drawn) >= progressInterval {
		x.drawn = time.Now()
		x.progress.Show(fmt.Sprintf("%d examined, %d found; Ctrl-C stops", x.examined, x.found))
	}
	return matched
}

// endQueue returns the end of a queue's summary, and resets the counts.
func (x *browseSearch) endQueue() string {
	x.progress.Clear()
	text := command.TextIf(x.filters, fmt.Sprintf(" of %d examined", x.examined))
	if n := x.matcher.Unreadable; n > 0 {
		text += "; the body of " + plural.Of(n, "message") + " cannot be decoded"
	}
	x.examined, x.found, x.matcher.Unreadable = 0, 0, 0
	return text
}

// incompleteError says that an export is valid, but that the broker may have withheld messages.
type incompleteError struct{ path string }

func (e incompleteError) Error() string {
	return e.path + " may lack messages; raise maxBrowsePageSize in the queue's policy, and export" +
		" again"
}

// standardOutput is the path that stands for it.
const standardOutput = "-"

// exportTo calls write with a new file that only its owner can read, or with stdout. It removes the
// file after a failure or an interrupt. write reports whether the broker has shown all messages.
func exportTo(path string, stdout io.Writer,
	write func(io.Writer) (complete bool, err error)) error {
	if path == standardOutput {
		complete, err := write(stdout)
		if err == nil && !complete {
			return incompleteError{"the output"}
		}
		return err
	}
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return command.FileError{Err: fmt.Errorf("--export needs a new file: %w", err)}
	}
	buffered := bufio.NewWriter(f)
	complete, err := write(buffered)
	if err == nil {
		// The messages may be deleted next, and the file is then their only copy.
		err = errors.Join(buffered.Flush(), f.Sync())
	}
	err = errors.Join(err, f.Close())
	if err != nil {
		return errors.Join(err, os.Remove(path))
	}
	if !complete {
		return incompleteError{path}
	}
	return nil
}
