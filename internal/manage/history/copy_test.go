package history

import (
	"bytes"
	"context"
	"errors"
	"io"
	"log/slog"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"hopwire/internal/base/rungroup"
	"hopwire/internal/manage/operate"
	"hopwire/test/kit/must"
)

// fed returns what a slave receives that connects now, and stays while during runs.
func fed(t *testing.T, master *rig, during func()) *bytes.Buffer {
	var received bytes.Buffer
	slave := rungroup.New(t.Context())
	slave.Go("feed", func(ctx context.Context) error {
		_ = master.Feed(ctx, &received, func() error { return nil }) // it always ends with an error
		return nil
	})
	synctest.Wait()
	during()
	synctest.Wait()
	slave.Stop()
	must.OK(t, slave.Wait())
	return &received
}

func copyTo(path string, feed io.Reader) error {
	return Copy(feed, path, func() int64 { return -1 }, slog.New(slog.DiscardHandler))
}

func TestTheNextMasterHasTheSamplesAndIncidentsOfThePreviousOne(t *testing.T) {
	for name, c := range map[string]struct {
		stops bool
		pause time.Duration
		last  operate.IncidentKind
	}{
		"after a clean stop":             {true, 0, operate.ConsumerAborted},
		"after a crash":                  {false, 0, operate.BrokerCrashed},
		"after an outage of this member": {false, time.Hour, operate.ConsumerAborted},
	} {
		t.Run(name, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), FileName)
			synctest.Test(t, func(t *testing.T) {
				master := newRig(t, "", time.Now().Add(-c.pause-2*time.Minute))
				orders := master.add(queue("orders"))
				grow := func() {
					orders.Messages++
					synctest.Wait() // the slave keeps up
				}
				master.run(time.Minute, grow)
				master.note(operate.SendRefused, "queue://orders")
				feed := fed(t, master, func() {
					master.run(30*time.Second, grow)
					master.note(operate.ConsumerAborted, "queue://orders")
					master.run(30*time.Second, grow)
					if c.stops {
						master.stop(master.now)
					}
				})
				if err := copyTo(path, feed); !errors.Is(err, io.EOF) {
					t.Fatal(err)
				}
				q := Query{Destination: queue("orders"), Now: master.now}
				want := master.ask(q)
				if h := must.Get(Read(t.Context(), path, "", q))(t); !reflect.DeepEqual(h, want) {
					t.Errorf("the slave has %+v", h)
				}
				got := newRig(t, path, master.now).ask(q)
				if !reflect.DeepEqual(got.Samples, want.Samples) || last(got).Messages != 60 ||
					got.Incidents[0].Kind != operate.SendRefused ||
					got.Incidents[len(got.Incidents)-1].Kind != c.last {
					t.Errorf("the next master has %+v", got)
				}
			})
		})
	}
}

func TestAFeedThatCannotBeReadLeavesTheOwnHistory(t *testing.T) {
	path := filepath.Join(t.TempDir(), FileName)
	own := newRig(t, path, noon)
	own.add(queue("orders")).Messages = 7
	own.step(period)
	for feed, isUnreadable := range map[string]bool{"": false, "\xff\xff\xff\xff": false,
		"\x40\x00\x00\x00hopwire": false, "\x12\x00\x00\x00hopwire history 9\n": true} {
		if err := copyTo(path, strings.NewReader(feed)); err == nil || IsUnreadable(err) != isUnreadable {
			t.Errorf("%q: %v", feed, err)
		}
	}
	if h := newRig(t, path, own.now).ask(Query{}); last(h).Messages != 7 {
		t.Errorf("%+v", h)
	}
}

func TestASlaveThatReadsNothingDoesNotHoldUpTheMaster(t *testing.T) {
	master := newRig(t, "", noon)
	stuck := master.feeds.join()
	master.run(2*maxBehindChunks*period, func() {})
	if len(stuck.chunks) != maxBehindChunks || len(master.feeds.open) != 0 {
		t.Errorf("%d chunks wait in %d feeds", len(stuck.chunks), len(master.feeds.open))
	}
}
