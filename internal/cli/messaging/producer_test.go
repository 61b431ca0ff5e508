package messaging

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"hopwire/client"
	"hopwire/openwire"
	"hopwire/test/kit/wait"
)

// A rolled-back transaction cannot arrive, but a commit whose response was lost may have succeeded.
func TestOnlyACommitThatWasNotRefusedMayHaveSucceeded(t *testing.T) {
	for _, c := range []struct {
		err  error
		want bool
	}{
		{&client.BrokerError{Message: "no"}, false},
		{&client.BrokerError{Message: "TX:c:1 is committed in part: x"}, true},
		{fmt.Errorf("%w: x", client.ErrRolledBack), false},
		{context.Canceled, false},
		{fmt.Errorf("%w: %w", client.ErrInDoubt, context.Canceled), true},
		{errors.Join(client.ErrInDoubt, client.ErrUnavailable), true},
	} {
		if got := mayHaveCommitted(c.err); got != c.want {
			t.Errorf("%v: it may hold: %v", c.err, got)
		}
	}
}

func TestAPayloadIsFoundAsItIsWritten(t *testing.T) {
	dir := t.TempDir()
	t.Chdir(dir)
	for name, text := range map[string]string{"a.txt": "plain", "a b.txt": "blank", "1%.txt": "odd"} {
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	full := filepath.Join(dir, "a.txt")
	for where, want := range map[string]string{
		"a.txt": "plain", full: "plain", "file:a.txt": "plain", "file://a.txt": "plain",
		"file:" + full: "plain", "file://" + full: "plain", "file://localhost" + full: "plain",
		"FILE:a.txt": "plain", "file:a%20b.txt": "blank", "a b.txt": "blank", "1%.txt": "odd",
		"./a.txt": "plain", "file:./a.txt?x=y": "plain",
	} {
		if got, err := payload(t.Context(), where); err != nil || got != want {
			t.Errorf("%s: %q, %v; want %q", where, got, err, want)
		}
	}
}

// A producer whose sends are not answered says so, once until there is an answer.
func TestAProducerWarnsOfABrokerThatDoesNotAnswer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		var q requestCounter
		var out wait.Output
		seen := 0
		news := func() string {
			synctest.Wait()
			all := out.String()
			text := all[seen:]
			seen = len(all)
			return text
		}
		done := make(chan error)
		go func() {
			done <- q.watch(ctx, &lines{out: &out},
				&openwire.Destination{Type: openwire.TypeQueue, PhysicalName: "A"})
		}()
		told := func() int {
			time.Sleep(3*silenceWarning + time.Millisecond)
			return strings.Count(news(), "\n")
		}
		if n := told(); n != 0 {
			t.Errorf("%d lines when nothing was asked", n)
		}
		q.sent.Add(3)
		time.Sleep(silenceWarning - time.Millisecond)
		if early := news(); early != "" {
			t.Errorf("told before its time: %s", early)
		}
		time.Sleep(checkInterval + 2*time.Millisecond)
		want := "the broker has not responded for 10s: 3 sends to queue://A not confirmed; to" +
			" check for flow control, see its log or hopwire explain queue://A\n"
		if got := news(); got != want {
			t.Errorf("%q", got)
		}
		if n := told(); n != 0 {
			t.Errorf("%d more lines", n)
		}
		q.answered.Add(1)
		if n := told(); n != 1 {
			t.Errorf("%d lines after one answer", n)
		}
		q.answered.Add(2)
		if n := told(); n != 0 {
			t.Errorf("%d lines when all is answered", n)
		}
		cancel()
		if err := <-done; err != nil {
			t.Error(err)
		}
	})
}
