package cli

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"hopwire/internal/cli/command"
	"hopwire/internal/cli/logging"
	"hopwire/internal/domain/message"
	"hopwire/test/kit/wait"
)

func TestAJSONLogHasTheValuesOfTheTextLog(t *testing.T) {
	t.Parallel()
	var out strings.Builder
	(&logging.Flags{LogFormat: "json"}).Logger(&out).Info("m", "took", time.Second, "n", 1,
		"destination", message.Destination{Kind: message.Queue, Name: "a\n\u009b"})
	const want = `"msg":"m","took":"1s","n":1,"destination":"queue://a\n\u009b"}` + "\n"
	if !strings.HasSuffix(out.String(), want) {
		t.Errorf("the line is %s", out.String())
	}
}

func TestTheLogFileIsRotatedAndOnlyItsOwnCopiesAreDeleted(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	flags := logging.Flags{LogFile: filepath.Join(dir, "activemq.log"), LogSize: 1, LogKeep: 2}
	if err := os.WriteFile(flags.LogFile+".1", []byte("ActiveMQ's"), 0o600); err != nil {
		t.Fatal(err)
	}
	var errOut wait.Output
	log, err := flags.Open(&command.Streams{Out: io.Discard, Err: &errOut}, false)
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close(nil)
	for i := range 5 {
		log.Info("large", "text", strings.Repeat("x", 600<<10), "number", i)
	}
	wait.For(t, wait.Timeout, "the log, two copies and ActiveMQ's file", func() (string, bool) {
		names, err := filepath.Glob(filepath.Join(dir, "*"))
		return fmt.Sprint(names, err), len(names) == 4 && names[3] == flags.LogFile+".1"
	})
	text, err := os.ReadFile(flags.LogFile)
	if err != nil || len(text) > 1<<20 || !strings.HasSuffix(string(text), "number=4\n") {
		t.Errorf("the file has %d bytes, %v", len(text), err)
	}

	log.Info("too large for the file", "text", strings.Repeat("x", 1<<20), "number", 5)
	if got := errOut.String(); !strings.Contains(got, "cannot write the log file") ||
		!strings.HasSuffix(got, "number=5\n") {
		t.Error("standard error lacks the failure of the file, or the line")
	}
}
