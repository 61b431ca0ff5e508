package platforms

import (
	"fmt"
	"strings"
	"testing"
)

// nfsServer exports a directory. Its lease is short, but outlasts the deadline of a lock's check.
const nfsServer = `mkdir -p /srv/nfs /etc/nfs.conf.d
	printf '[nfsd]\nlease-time=20\ngrace-time=10\n' >/etc/nfs.conf.d/test.conf
	echo '/srv/nfs 10.9.0.0/16(rw,fsid=0,no_root_squash,no_subtree_check)' >/etc/exports
	systemctl start nfs-server`

// nfsClient mounts the export as machine N. The mount keeps the network namespace and the host name
// with which it was made, so it has a lease of its own, and a link that can be cut.
const nfsClient = `ip netns add nfs{N}
	ip link add nfs{N} type veth peer name eth0 netns nfs{N}
	ip address add 10.9.{N}.1/24 dev nfs{N}; ip link set nfs{N} up
	ip -n nfs{N} address add 10.9.{N}.2/24 dev eth0; ip -n nfs{N} link set eth0 up
	mkdir -p /mnt/{N}
	nsenter --net=/run/netns/nfs{N} unshare --uts sh -ec \
		'hostname machine{N}; mount -t nfs4 -o vers=4.1,hard 10.9.{N}.1:/ /mnt/{N}'`

const nfsBroker = `<broker xmlns="http://activemq.apache.org/schema/core" brokerName="pair"
    dataDirectory="/mnt/{N}/data">
  <persistenceAdapter>
    <kahaDB directory="/mnt/{N}/store"/>
  </persistenceAdapter>
  <transportConnectors>
    <transportConnector name="openwire" uri="tcp://0.0.0.0:6162{N}"/>
  </transportConnectors>
</broker>`

const (
	nfsStart = `systemd-run --unit broker{N} -p Type=notify -p StandardOutput=truncate:/tmp/{N}.log \
		--collect /var/tmp/hopwire start /tmp/{N}.xml`
	nfsRemove = `tail -n 20 /tmp/{N}.log; ip link set nfs{N} up; systemctl stop broker{N}
		umount /mnt/{N}; ip link delete nfs{N}; ip netns delete nfs{N}`
)

// on returns a text for machine n.
func on(n int, text string) string { return strings.ReplaceAll(text, "{N}", fmt.Sprint(n)) }

func TestAMasterOnNFSStopsBeforeItsSlaveTakesOver(t *testing.T) {
	archive := artifact(t, "*-linux-amd64.tar.gz")
	g := useGuest(t)
	g.upload(extract(t, archive) + "/hopwire")
	// Without its server, nfsdcld would spin and take the CPU from the later tests.
	g.atEnd("systemctl stop nfs-server nfsdcld; rm -rf /srv/nfs")
	g.run(nfsServer)
	for n, role := range []string{"^ready", "waiting as slave"} {
		g.atEnd(on(n, nfsRemove))
		g.run(on(n, nfsClient))
		g.write(on(n, "/tmp/{N}.xml"), on(n, nfsBroker))
		g.run(on(n, nfsStart))
		g.await(role, on(n, "grep '"+role+"' /tmp/{N}.log"))
	}
	const pair = "tcp://" + guestIP + ":61620,tcp://" + guestIP + ":61621"

	// cut takes the link of the master away until the other broker has taken over.
	cut := func(master int) {
		g.run(on(master, "ip link set nfs{N} down"))
		g.await("the slave has the lock", on(1-master, "grep 'took over' /tmp/{N}.log"))
		expectText(t, g.run(on(master, "cat /tmp/{N}.log")), "has not confirmed the lock within 10s")
		open := g.run(on(master, "ss -Htn state listening state established sport = :6162{N}"))
		if open != "" {
			t.Errorf("the old master still has the sockets\n%s", open)
		}
		g.run(on(master, "ip link set nfs{N} up"))
		g.await("the old master has exited", on(master, "! systemctl status broker{N}"))
		g.run(on(master, nfsStart))
		g.await("it is a slave", on(master, "grep 'waiting as slave' /tmp/{N}.log"))
	}
	// No failed write tells an idle master of its loss.
	idle := startSender(t, pair, "idle")
	idle.finish()
	cut(0)
	busy := startSender(t, pair, "busy")
	cut(1)
	busy.awaitMore(100)
	g.run("systemctl kill --signal KILL broker0")
	busy.finish()
	idle.check(pair)
	busy.check(pair)
}
