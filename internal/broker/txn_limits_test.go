package broker

import (
	"strings"
	"testing"

	"hopwire/internal/broker/txn"
	"hopwire/internal/domain/message"
)

func TestATransactionBeyondTheLimitFailsAsAWhole(t *testing.T) {
	h := startBroker(t, nil, func(o *Options) { o.TransactionLimits = txn.Limits{Local: new(2)} })
	g := h.connect("g", "g", "", nil)
	first := g.begin("g", 1)
	g.begin("g", 2)
	g.xaSteps(xid(1), message.Begin, "ok") // XA does not count
	h.connect("o", "o", "", nil).begin("o", 1)

	third := message.TransactionID{Connection: "g", Value: 3}
	wantRefused := func(step string, e *message.Throwable) {
		t.Helper()
		if e == nil || !strings.HasSuffix(e.Class, "ResourceAllocationException") ||
			!strings.Contains(e.Message, "open local transactions (2)") {
			t.Errorf("%s is answered with %v, want the limit", step, e)
		}
	}
	wantRefused("begin", g.finish(third, message.Begin))
	if e := g.finish(first, commit1); e != nil {
		t.Fatal(e)
	}
	wantRefused("a send when there is room again", g.trySendTx(third, queueQ, 1))
	wantRefused("commit", g.finish(third, commit1))

	fourth := g.begin("g", 4)
	g.sendTx(fourth, queueQ, 2)
	if e := g.finish(fourth, commit1); e != nil {
		t.Fatal(e)
	}
	h.wantQueueSize(queueQ, 1)
}

func TestMaxOpenTransactionsCountsPreparedBranchesAcrossARestart(t *testing.T) {
	limit := func(o *Options) { o.TransactionLimits = txn.Limits{Open: new(2)} }
	h := startBroker(t, nil, limit)
	g := h.connect("g", "g", "", nil)
	g.xaSteps(xid(1), message.Begin, "ok")
	g.sendTx(xid(1), queueQ, 1)
	g.xaSteps(xid(1), prepare, "vote 0")

	h = startBroker(t, h.disk.CrashClone(0), limit)
	g = h.connect("g", "g", "", nil)
	other := h.connect("o", "o", "", nil)
	other.begin("o", 1)
	g.xaSteps(xid(2), message.Begin, "104", end, "ok", prepare, "104", rollback, "ok")
	other.do(&message.RemoveInfo{Object: other.cid("o")})
	g.xaSteps(xid(2), message.Begin, "ok", rollback, "ok")
	g.xaSteps(xid(1), commit2, "ok")
	if open := h.b.transactions.Open(); open != 0 {
		t.Errorf("open transactions = %d, want 0", open)
	}
}

func TestALimitOfZeroAllowsNoTransaction(t *testing.T) {
	h := startBroker(t, nil, func(o *Options) { o.TransactionLimits = txn.Limits{Open: new(0)} })
	g := h.connect("g", "g", "", nil)
	tx := message.TransactionID{Connection: "g", Value: 1}
	if g.finish(tx, message.Begin) == nil {
		t.Error("a transaction has begun")
	}
	if e := g.finish(tx, rollback); e != nil {
		t.Errorf("its rollback fails with %v", e)
	}
}

func TestScopeByUserHidesABranchFromOthersAlsoAfterARestart(t *testing.T) {
	_, perms := withRules("ann all q", "bob all q")
	for name, security := range map[string]func(*Options){
		"logins alone":      func(o *Options) { o.Authenticator = acceptAll{} },
		"equal permissions": perms,
	} {
		t.Run(name, func(t *testing.T) {
			scoped := func(o *Options) {
				security(o)
				o.ScopeXAByUser = true
			}
			h := startBroker(t, nil, scoped)
			ann, bob := h.connect("a", "a", "ann", nil), h.connect("b", "b", "bob", nil)
			ann.xaSteps(xid(1), message.Begin, "ok")
			ann.sendTx(xid(1), queueQ, 1)
			bob.xaSteps(xid(1), message.Begin, "-4", rollback, "-4")
			if bob.trySendTx(xid(1), queueQ, 2) == nil {
				t.Error("bob has sent in ann's branch")
			}
			ann.xaSteps(xid(1), prepare, "vote 0")

			unscoped := startBroker(t, h.disk.CrashClone(0), security)
			unscoped.connect("b", "b", "bob", nil).xaSteps(xid(1), commit2, "ok")

			h = startBroker(t, h.disk.CrashClone(0), scoped)
			ann, bob = h.connect("a", "a", "ann", nil), h.connect("b", "b", "bob", nil)
			for g, want := range map[*testClient]int{ann: 1, bob: 0} {
				n := g.submit(&message.TransactionInfo{Connection: g.conn.ID, Type: message.Recover})
				h.run()
				if got := len(g.response(n).Array); got != want {
					t.Errorf("%s recovers %d branches, want %d", g.conn.Principal.User, got, want)
				}
			}
			bob.xaSteps(xid(1), commit2, "-4")
			ann.xaSteps(xid(1), commit2, "ok")
			h.wantQueueSize(queueQ, 1)
		})
	}
}
