package platforms

import (
	"archive/tar"
	"bytes"
	"crypto/sha256"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"hopwire/test/kit/certs"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
)

const (
	podRange     = "10.244.0.0/24"
	serviceRange = "10.96.0.0/24"
	adminToken   = "token-of-the-administrator"
)

const kubeconfig = `{"current-context": "x",
	"clusters": [{"name": "c", "cluster": {"server": "https://` + hostIP + `:6443",
		"insecure-skip-tls-verify": true}}],
	"users": [{"name": "u", "user": {"token": "` + adminToken + `"}}],
	"contexts": [{"name": "x", "context": {"cluster": "c", "user": "u"}}]}`

// corefile keeps each answer for 30 s, as kubeadm's does. So the members of a group have a pod's
// old address for that long.
const corefile = `.:53 {
	bind ` + hostIP + `
	kubernetes cluster.local {
		kubeconfig %s x
		ttl 30
	}
	cache 30
}`

// nodeFiles configure the guest as a node.
var nodeFiles = map[string]string{
	"/etc/kubernetes/config": kubeconfig,
	"/etc/kubernetes/kubelet": `{"apiVersion": "kubelet.config.k8s.io/v1beta1",
		"kind": "KubeletConfiguration", "cgroupDriver": "cgroupfs", "runtimeRequestTimeout": "10m",
		"clusterDNS": ["` + hostIP + `"], "clusterDomain": "cluster.local",
		"localStorageCapacityIsolation": false,
		"authentication": {"anonymous": {"enabled": true}, "webhook": {"enabled": false}},
		"authorization": {"mode": "AlwaysAllow"}}`,
	"/etc/containerd/config.toml": `version = 2
		[plugins."io.containerd.grpc.v1.cri"]
		sandbox_image = "docker.io/library/pause:test"
		cni.bin_dir = "/usr/lib/cni"`,
	"/etc/cni/net.d/pods.conflist": `{"cniVersion": "1.0.0", "name": "pods", "plugins": [
		{"type": "bridge", "bridge": "pods", "isDefaultGateway": true,
			"ipam": {"type": "host-local", "subnet": "` + podRange + `"}}]}`,
}

const startNode = `modprobe -a br_netfilter nf_conntrack; sysctl -qw net.ipv4.ip_forward=1
	systemctl restart containerd
	systemd-run --collect --unit kubelet -E GOGC=400 kubelet --config /etc/kubernetes/kubelet \
		--kubeconfig /etc/kubernetes/config --housekeeping-interval 1m
	systemd-run --collect --unit kube-proxy kube-proxy --kubeconfig /etc/kubernetes/config \
		--conntrack-max-per-core 0 --cluster-cidr ` + podRange

const removeNode = `journalctl -n 15 -u kubelet -u kube-proxy; systemctl stop kubelet kube-proxy
	for task in $(ctr -n k8s.io tasks list -q); do ctr -n k8s.io tasks delete --force $task; done
	systemctl stop containerd; rm -rf /srv/volumes`

// cluster is Kubernetes with the guest as its only node. The control plane and the DNS server run
// on the host, where they need no emulation.
type cluster struct {
	guest
	config string // the path of kubeconfig on the host
	api    *http.Transport
}

func startCluster(t *testing.T, image string) cluster {
	c := cluster{guest: useGuest(t), config: certs.File(t, "config", []byte(kubeconfig))}
	for _, addresses := range []string{podRange, serviceRange} {
		run(t, exec.Command("ip", "route", "replace", addresses, "via", guestIP))
	}
	for path, text := range nodeFiles {
		c.write(path, text)
	}
	c.startControlPlane()
	c.atEnd(removeNode)
	c.run(startNode)
	for _, file := range []string{pauseImage(t), image} {
		c.run("ctr -n k8s.io images import " + c.upload(file))
	}
	await(t, "the node is ready", func() (string, bool) {
		out, _ := try(c.kubectl("get", "nodes"))
		return out, strings.Contains(out, " Ready ")
	})
	return c
}

func (c *cluster) startControlPlane() {
	t := c.t
	daemon := func(name string, args ...string) {
		cmd := exec.Command(installed("kubernetes/bin/"+name), args...)
		cmd.Env = []string{"GOGC=400"}
		start(t, cmd)
	}
	own := certs.SelfSigned(t, "CN=api", certs.Authority, certs.Hosts(hostIP, "10.96.0.1"))
	c.api = &http.Transport{TLSClientConfig: own.ClientConfig()}
	certificate := certs.File(t, "tls.crt", own.CertificatePEM())
	key := certs.File(t, "tls.key", own.KeyPEM())
	tokens := certs.File(t, "tokens", []byte(adminToken+",admin,admin,system:masters\n"))
	daemon("etcd", "--data-dir", t.TempDir(), "--unsafe-no-fsync")
	// This etcd does not report the progress of watches, which the watch cache needs.
	daemon("kube-apiserver", "--etcd-servers=http://127.0.0.1:2379", "--watch-cache=false",
		"--advertise-address="+hostIP, "--service-cluster-ip-range="+serviceRange,
		"--tls-cert-file="+certificate, "--tls-private-key-file="+key,
		"--authorization-mode=RBAC", "--token-auth-file="+tokens, "--service-account-issuer=test",
		"--service-account-key-file="+certificate, "--service-account-signing-key-file="+key,
		"--kubelet-preferred-address-types=InternalIP")
	await(t, "the API answers", func() (string, bool) {
		return try(c.kubectl("get", "--raw", "/readyz"))
	})
	daemon("kube-controller-manager", "--kubeconfig="+c.config, "--leader-elect=false",
		"--secure-port=0", "--root-ca-file="+certificate, "--node-monitor-grace-period=10m")
	daemon("kube-scheduler", "--kubeconfig="+c.config, "--leader-elect=false", "--secure-port=0")
	daemon("coredns", "-conf", certs.File(t, "Corefile", fmt.Appendf(nil, corefile, c.config)))
}

func (c cluster) kubectl(args ...string) *exec.Cmd {
	cmd := exec.Command(installed("kubernetes/bin/kubectl"), args...)
	cmd.Env = []string{"KUBECONFIG=" + c.config, "HOME=" + filepath.Dir(c.config)}
	return cmd
}

func (c cluster) helm(args ...string) {
	c.t.Helper()
	cmd := exec.Command(need.Helm(c.t), args...)
	cmd.Env = c.kubectl().Env
	run(c.t, cmd)
}

// pauseImage writes the image that holds a pod's namespaces, because no registry can be reached.
func pauseImage(t *testing.T) string {
	pack := func(files map[string][]byte) []byte {
		var archive bytes.Buffer
		w := tar.NewWriter(&archive)
		for name, data := range files {
			must.OK(t, w.WriteHeader(&tar.Header{Name: name, Mode: 0o755, Size: int64(len(data))}))
			must.Get(w.Write(data))(t)
		}
		must.OK(t, w.Close())
		return archive.Bytes()
	}
	program := must.Get(os.ReadFile(installed("root/usr/bin/catatonit")))(t)
	layer := pack(map[string][]byte{"pause": program})
	return certs.File(t, "pause.tar", pack(map[string][]byte{
		"layer.tar": layer,
		"config.json": fmt.Appendf(nil, `{"architecture": "amd64", "os": "linux",
			"config": {"Entrypoint": ["/pause", "-P"]},
			"rootfs": {"type": "layers", "diff_ids": ["sha256:%x"]}}`, sha256.Sum256(layer)),
		"manifest.json": []byte(`[{"Config": "config.json", "RepoTags": ["pause:test"],
			"Layers": ["layer.tar"]}]`),
	}))
}
