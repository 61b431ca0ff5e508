package failover

import (
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"hopwire/internal/manage"
	"hopwire/test/kit/must"
)

// edit replaces a text in one of the host's files, and returns the function that undoes that.
func (h *host) edit(name, old, text string) (undo func()) {
	t, path := h.w.t, h.path("conf/"+name)
	before := string(must.Get(os.ReadFile(path))(t))
	if !strings.Contains(before, old) {
		t.Fatalf("%s lacks %q", path, old)
	}
	must.OK(t, os.WriteFile(path, []byte(strings.Replace(before, old, text, 1)), 0o600))
	return func() { must.OK(t, os.WriteFile(path, []byte(before), 0o600)) }
}

func (w *wan) authority() tls.Certificate {
	admin := filepath.Join(w.dir, "admin")
	return must.Get(tls.LoadX509KeyPair(admin+"/ca.pem", admin+"/ca.key"))(w.t)
}

// expireIn gives the host's certificate another end.
func (h *host) expireIn(d time.Duration) {
	t, ca, path := h.w.t, h.w.authority(), h.path("conf/host.pem")
	leaf := must.Get(tls.LoadX509KeyPair(path, path))(t).Leaf
	leaf.NotAfter = time.Now().Add(d)
	der, err := x509.CreateCertificate(rand.Reader, leaf, ca.Leaf, leaf.PublicKey, ca.PrivateKey)
	must.OK(t, err)
	encode := func(der []byte) string {
		return string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}))
	}
	h.edit("host.pem", encode(leaf.Raw), encode(der))
}

func (h *host) awaitMetrics(texts ...string) {
	t, roots := h.w.t, x509.NewCertPool()
	t.Helper()
	roots.AddCert(h.w.authority().Leaf)
	client := http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}}}
	defer client.CloseIdleConnections()
	r, err := http.NewRequest(http.MethodGet, "https://"+h.name+":8161/metrics", http.NoBody)
	must.OK(t, err)
	password := must.Get(os.ReadFile(filepath.Join(h.w.dir, "admin", "console-password")))(t)
	r.SetBasicAuth("admin", strings.TrimSpace(string(password)))
	h.poll(strings.Join(texts, ", "), func() (string, bool) {
		response, err := client.Do(r)
		if err != nil {
			return err.Error(), false
		}
		defer response.Body.Close()
		body, err := io.ReadAll(response.Body)
		return string(body), err == nil && containsAll(string(body), texts)
	})
}

// roles waits for a whole group of three.
func (w *wan) roles() (master *host, slaves []*host) {
	master = w.first[0].awaitWhole()
	return master, slices.DeleteFunc(slices.Clone(w.first), func(h *host) bool { return h == master })
}

func TestASlaveThatIsNotReadyToTakeOverIsAFinding(t *testing.T) {
	t.Parallel()
	if !isolated(t) {
		return
	}
	w := newWAN(t, false)
	master, slaves := w.roles()
	odd, broken := slaves[0], slaves[1]
	undo := []func(){
		odd.edit("credentials.properties", "app.password=", "app.password=old"),
		broken.edit("activemq.xml", "<plugins>", "<plugins"),
	}
	odd.expireIn(time.Hour)
	for _, h := range w.first {
		h.awaitOutput("explain", odd.address()+" has other users than the master",
			odd.address()+" has a certificate that expires within a day", "hopwire init --renew",
			broken.address()+" has a configuration file that does not load", "MEMBER_NOT_READY")
	}
	master.awaitMetrics(`hopwire_member_ready{member="`+odd.address()+`"} 0`,
		`hopwire_member_ready{member="`+master.address()+`"} 1`)
	odd.awaitMetrics("hopwire_certificate_expiry_seconds{")
	for _, f := range undo {
		f()
	}
	odd.expireIn(1000 * time.Hour)
	master.awaitOutput("explain", "Nothing needs attention")

	_, slaves = w.roles()
	w.expect(slaves[0].local("members", "transfer"), 0, slaves[1].address()+" is the master now")

	master, slaves = w.roles()
	expired, valid := slaves[0], slaves[1]
	expired.expireIn(-time.Minute)
	master.awaitOutput("explain", expired.address()+" has an expired certificate")
	w.expect(master.local("members", "transfer", expired.address()), 1, "has expired")
	master.process.Stop(t)
	valid.awaitView("the master", func(g *manage.Group) bool { return g.Master == valid.address() })
	w.expect(valid.client("send", "orders", "served"), 0)

	valid.expireIn(-time.Minute)
	valid.awaitOutput("health", "is running", "critical", "no client that verifies it can connect",
		"CERTIFICATE_EXPIRY")
	w.expect(valid.local("health", "--strict"), 1, "1 critical finding")
	w.expect(expired.local("health", "--strict"), 0)
	valid.expireIn(1000 * time.Hour)
	valid.poll("no critical finding", func() (string, bool) {
		out, err := valid.local("health", "--strict").CombinedOutput()
		return string(out), err == nil
	})
	w.expect(valid.client("send", "orders", "served again"), 0)
}

func TestTwoOfThreeHostsAreLostAndReplaced(t *testing.T) {
	t.Parallel()
	if !isolated(t) {
		return
	}
	w := newWAN(t, false)
	master, slaves := w.roles()
	slaves[0].process.Kill() // so the other slave has each confirmed write
	w.expect(master.client("send", "orders", "kept"), 0)
	master.moveStoreAside()
	slaves[0].moveStoreAside()
	out := master.awaitOutput("explain", "waiting will not help", "hopwire members recover")
	if strings.Contains(out, "wait until") {
		t.Errorf("the advice is to wait: %s", out)
	}
	w.expect(master.local("members", "recover", "--accept-loss"), 0,
		"recovered: "+slaves[1].address())
	founder, slaves := w.roles()
	founder.process.Kill()
	w.expect(slaves[0].client("consumer", "orders", "--messageCount", "1"), 0, "kept")
}
