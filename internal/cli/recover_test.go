package cli

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"hopwire/internal/domain/message"
	jt "hopwire/internal/persistence/kahadb/journaltest"
	"hopwire/test/interop/broker"
	"hopwire/test/kit/need"
	"hopwire/test/kit/wait"
)

// replica is the process of one member.
type replica struct {
	*broker.Broker
	address, file, store string
}

// newReplicas returns brokers that do not run yet, and whose files have <kahaDB>.
func newReplicas(t *testing.T, n int) (all []*replica) {
	t.Helper()
	t.Setenv("TMPDIR", need.ShortDir(t))
	for range n {
		b := broker.New(t, broker.Hopwire, broker.Options{Name: "b", Persistent: true})
		all = append(all, &replica{b, fmt.Sprint("127.0.0.1:", broker.FreePort(t)),
			filepath.Join(b.Dir(), "activemq.xml"), filepath.Join(b.Dir(), "data", "kahadb")})
	}
	return all
}

var adapterElement = regexp.MustCompile(`<(kahaDB|replicatedStore) [^>]*>`)

// configureGroup gives all of them the <replicatedStore> of one group.
func configureGroup(t *testing.T, voters []*replica, learners ...*replica) {
	t.Helper()
	list := func(some []*replica) (text string) {
		for _, r := range some {
			text += "tcp://" + r.address + ","
		}
		return text
	}
	for _, some := range [][]*replica{voters, learners} {
		for _, r := range some {
			text, err := os.ReadFile(r.file)
			if err == nil {
				err = os.WriteFile(r.file, adapterElement.ReplaceAll(text, fmt.Appendf(nil,
					`<replicatedStore directory=%q bind=%q members=%q learners=%q/>`, r.store, r.address,
					list(voters), list(learners))), 0o600)
			}
			if err != nil {
				t.Fatal(err)
			}
		}
	}
}

// wipe kills members and deletes their directories.
func wipe(t *testing.T, some ...*replica) {
	t.Helper()
	for _, r := range some {
		r.Kill9()
		if err := os.RemoveAll(r.store); err != nil {
			t.Fatal(err)
		}
	}
}

// awaitQueue waits until one of the members serves the queue Q with so many messages.
func awaitQueue(t *testing.T, messages int, some ...*replica) {
	t.Helper()
	wait.Sparingly(t, wait.Timeout, fmt.Sprint(messages, " messages"), func() (all string, _ bool) {
		for _, r := range some {
			out, _ := play(t, "browse", "--brokerUrl="+r.URL(), "--count", "Q")
			all += out
		}
		return all, strings.Contains(all, fmt.Sprintf("queue://Q: %d messages", messages))
	})
}

// failOver starts a group whose last member has the messages, and then loses that member's disk.
func failOver(t *testing.T, group []*replica, messages int) {
	t.Helper()
	for _, r := range group {
		r.Launch()
	}
	awaitQueue(t, messages, group...)
	wipe(t, group[2])
	awaitQueue(t, messages, group[:2]...)
}

func TestAStoreABackupAndKahaDBEachBecomeTheFirstMember(t *testing.T) {
	group := newReplicas(t, 3)
	first, saved := group[2], filepath.Join(t.TempDir(), "backup")
	first.Restart()
	expect(t, exitDone, `sent 30`, "producer", "--brokerUrl="+first.URL(), "--messageCount=30", "Q")
	first.Stop()
	expect(t, exitUsage, `has no <replicatedStore>`, "recover", first.file)
	configureGroup(t, group)
	expect(t, exitFailed, `cannot run with --no-wait`, "start", "--no-wait", first.file)
	failOver(t, group, 30)

	group[0].Kill9()
	expect(t, exitUnavailable, `is in use`, "backup", saved, group[1].file)
	expect(t, exitDone, `backed up 30 messages`, "backup", saved, group[0].file) // without a majority
	expect(t, exitFailed, `belongs to a member of a group`, "restore", saved, group[0].file)
	single := newReplicas(t, 1)[0] // the way back
	expect(t, exitDone, `restored 30 messages`, "restore", saved, single.file)
	single.Restart()
	awaitQueue(t, 30, single)
	wipe(t, group...)
	expect(t, exitDone, `restored 30 messages.*it is the first member`, "restore", saved, first.file)
	failOver(t, group, 30)

	wipe(t, group...)
	add := func(n int64) jt.Record {
		return jt.Tx{}.Add(jt.Message(message.Destination{Kind: message.Queue, Name: "Q"}, n, "m"))
	}
	jt.Write(t, first.store, map[int][]byte{1: jt.File(add(1), add(2), add(3))})
	expect(t, exitDone, `the first start imports their messages`, "check", first.file)
	failOver(t, group, 3)

	wipe(t, group...)
	kahaDB := filepath.Join(t.TempDir(), "kahadb")
	jt.Write(t, kahaDB, map[int][]byte{1: jt.File(add(1), add(2))})
	expect(t, exitDone, `imported 2 messages`, "import", kahaDB, "--to", first.store)
	failOver(t, group, 2)
}

func TestAGroupIsRecoveredFromARepairedLearner(t *testing.T) {
	all := newReplicas(t, 2)
	voter, learner := all[0], all[1]
	configureGroup(t, all[:1], learner)
	voter.Launch()
	expect(t, exitDone, `sent 30`, "producer", "--brokerUrl=failover:("+voter.URL()+")",
		"--messageCount=30", "Q")
	learner.Launch() // only now, so that its first copy has all the messages
	wait.For(t, wait.Timeout, "the learner's copy", func() (string, bool) {
		return voter.Log(1 << 10), voter.LogHas("role=learner condition=ok")
	})
	wipe(t, voter)
	expect(t, exitUnavailable, `in use`, "recover", learner.file)
	learner.Stop()
	expect(t, exitFailed, `not found`, "recover", voter.file)
	expect(t, exitFailed, `log position: term \d+, index \d+.*from learners to members.*nothing was`+
		` changed\n$`, "recover", learner.file)
	expect(t, exitUsage, `a learner cannot found a group`, "recover", "--accept-loss", learner.file)

	ledger := filepath.Join(learner.store, "db", "known")
	if err := os.WriteFile(ledger, []byte("x"), 0o600); err != nil {
		t.Fatal(err)
	}
	configureGroup(t, all[1:], voter)
	expect(t, exitDone, `does not vote any more.*hopwire recover`, "repair", learner.file)
	expect(t, exitFailed, `"voter": false.*"damage": "it has been repaired".*"recovered": false`,
		"recover", "--json", learner.file)
	expect(t, exitDone, `must stay down.*^recovered`, "recover", "--accept-loss",
		learner.file)
	expect(t, exitFailed, `nothing to recover`, "recover", "--accept-loss", learner.file)
	learner.Launch()
	awaitQueue(t, 30, learner)
}
