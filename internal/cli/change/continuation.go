package change

import (
	"encoding/json"
	"fmt"
	"hash/crc32"
	"net/url"
	"strconv"
	"strings"
	"time"

	"hopwire/internal/cli/command"
	"hopwire/internal/manage/allbrokers"
	"hopwire/internal/manage/operate"
)

// continueFlag continues a move, a copy or a retry that was interrupted.
type continueFlag struct {
	Continue *string `placeholder:"TOKEN" help:"@messagesContinue"`
}

// continuation is what a command needs to continue another. Its text is the token of --continue:
//
//	TIME.CHECKSUM,POSITION:BROKER,POSITION:BROKER
//
// gapsSuffix follows the checksum if hasGaps is set.
type continuation struct {
	// began is the time from which the first command has counted an age, as in --since 2h.
	began time.Time
	// checksum is that of the first command's request. The positions are wrong for any other.
	checksum  uint32
	positions allbrokers.PerBroker // nil for the first command
	// hasGaps means that a broker has no position, because it did not answer the first request.
	hasGaps bool
}

const (
	tokenBase  = 36
	gapsSuffix = ".gaps"
)

// continuation returns the content of the flag, or that of a first command.
func (f *continueFlag) continuation() (continuation, error) {
	if f.Continue == nil {
		return continuation{began: time.UnixMilli(time.Now().UnixMilli())}, nil
	}
	invalid := command.UsageError(fmt.Sprintf("--continue: %.60q is not a token that an interrupted"+
		" command has printed", *f.Continue))
	head, rest, _ := strings.Cut(strings.TrimSpace(*f.Continue), ",")
	head, hasGaps := strings.CutSuffix(head, gapsSuffix)
	timeText, checksumText, _ := strings.Cut(head, ".")
	ms, timeErr := strconv.ParseInt(timeText, tokenBase, 64)
	checksum, checksumErr := strconv.ParseUint(checksumText, tokenBase, 32)
	if timeErr != nil || checksumErr != nil {
		return continuation{}, invalid
	}
	c := continuation{began: time.UnixMilli(ms), checksum: uint32(checksum), hasGaps: hasGaps}
	for text := range strings.SplitSeq(rest, ",") {
		position, escaped, _ := strings.Cut(text, ":")
		name, err := url.QueryUnescape(escaped)
		if err != nil || position == "" || name == "" {
			return continuation{}, invalid
		}
		c.positions = c.positions.With(position, name)
	}
	return c, nil
}

// bind ties a first command's continuation to its request, and checks that of a later command.
func (c *continuation) bind(r operate.MessageRequest) error {
	r.Rate = 0 // the operator may change it
	text, err := json.Marshal(r)
	if err != nil {
		return err
	}
	checksum := crc32.ChecksumIEEE(text)
	if c.positions != nil && checksum != c.checksum {
		return command.UsageError("--continue: the token belongs to another command; repeat the" +
			" interrupted command with the same queues and options, of which only --rate may differ")
	}
	c.checksum = checksum
	return nil
}

// token returns the value of --continue for some positions.
func (c *continuation) token(positions allbrokers.PerBroker) string {
	parts := []string{strconv.FormatInt(c.began.UnixMilli(), tokenBase) + "." +
		strconv.FormatUint(uint64(c.checksum), tokenBase) + command.TextIf(c.hasGaps, gapsSuffix)}
	for _, text := range positions {
		position, name, _ := strings.Cut(text, ":")
		parts = append(parts, position+":"+url.QueryEscape(name))
	}
	return strings.Join(parts, ",")
}
