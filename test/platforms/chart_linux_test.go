package platforms

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"hopwire/test/kit/must"
)

// minReadyTime is how long the chart lets a pod be ready before it stops the next one.
const minReadyTime = 10 * time.Second

// All pods share the guest's two slow CPUs with the kubelet, and each pauses for seconds while
// another starts. So they get longer timeouts, and a load that leaves time for their probes.
const (
	emulatedTimeouts = "electionTimeout=10000,offeredInactivityDuration=15000"
	podSendPause     = 250 * time.Millisecond
)

// release is an installation of the chart.
type release struct {
	cluster
	name, chart string
}

// pod is what the tests read of a pod.
type pod struct {
	Metadata struct {
		Name, UID, DeletionTimestamp string
		Labels, Annotations          map[string]string
	}
	Status struct {
		ContainerStatuses []struct {
			ContainerID  string
			Ready        bool
			RestartCount int
		}
	}
}

func (p *pod) ready() bool {
	containers := p.Status.ContainerStatuses
	return p.Metadata.DeletionTimestamp == "" && len(containers) == 1 && containers[0].Ready
}

const volume = `{"apiVersion": "v1", "kind": "PersistentVolume", "metadata": {"name": "%[1]s"},
	"spec": {"capacity": {"storage": "8Gi"}, "accessModes": ["ReadWriteOnce"],
		"claimRef": {"namespace": "default", "name": "data-%[1]s"},
		"hostPath": {"path": "/srv/volumes/%[1]s"}}}`

// install installs the chart with its default probes, and waits for its pods.
func (c cluster) install(t *testing.T, name, mode string, replicas int) release {
	c.t = t
	r := release{c, name, artifact(t, "hopwire-chart-*.tgz")}
	for i := range replicas {
		podName := fmt.Sprint(name, "-", i)
		c.run("install -d -m 777 /srv/volumes/" + podName)
		create := c.kubectl("create", "--validate=false", "-f", "-")
		create.Stdin = strings.NewReader(fmt.Sprintf(volume, podName))
		run(t, create)
	}
	r.createSecret(name, "the-token-of-the-group")
	t.Cleanup(func() {
		if t.Failed() {
			events, _ := try(c.kubectl("get", "events"))
			logs, _ := try(c.kubectl("logs", "--prefix", "--tail=25", "-l", r.selector()))
			t.Logf("%s\n%s", events[max(0, len(events)-4000):], logs)
		}
		c.helm("uninstall", name)
	})
	c.helm("install", name, r.chart, "--set", fmt.Sprintf("fullnameOverride=%s,mode=%s,replicas=%d,"+
		"auth.existingSecret=%[1]s,image.pullPolicy=Never,podAnnotations.version=first",
		name, mode, replicas), "--set", emulatedTimeouts)
	r.awaitVersion("first", replicas, 0)
	return r
}

func (r release) selector() string { return "app.kubernetes.io/instance=" + r.name }

func (r release) createSecret(name, token string) {
	args := []string{"create", "secret", "generic", name, "--from-literal=replication-token=" + token}
	for _, key := range []string{"password", "mesh-password", "console-password", "metrics-password"} {
		args = append(args, "--from-literal="+key+"="+password)
	}
	run(r.t, r.kubectl(args...))
}

// pods returns the pods in the order of their names. Polling with kubectl would cost too much.
func (r release) pods() []pod {
	var list struct{ Items []pod }
	request := must.Get(http.NewRequestWithContext(r.t.Context(), http.MethodGet,
		"https://"+hostIP+":6443/api/v1/namespaces/default/pods?labelSelector="+r.selector(), nil))(r.t)
	request.Header.Set("Authorization", "Bearer "+adminToken)
	response, err := r.api.RoundTrip(request)
	must.OK(r.t, err)
	defer response.Body.Close()
	must.OK(r.t, json.NewDecoder(response.Body).Decode(&list))
	return list.Items
}

// awaitVersion waits until there are n pods, and all are ready with a version. Meanwhile at least
// keep pods must be ready.
func (r release) awaitVersion(version string, n, keep int) {
	r.t.Helper()
	fewest := n
	await(r.t, fmt.Sprint(n, " pods are ready as ", version), func() (string, bool) {
		pods := r.pods()
		var ready, updated int
		for _, p := range pods {
			if !p.ready() {
				continue
			}
			ready++
			if p.Metadata.Annotations["version"] == version {
				updated++
			}
		}
		fewest = min(fewest, ready)
		return fmt.Sprintf("%+v", pods), updated == n && len(pods) == n
	})
	if fewest < keep {
		r.t.Errorf("on the way to %s, only %d pods were ready", version, fewest)
	}
}

func (r release) upgrade(values string) {
	r.helm("upgrade", r.name, r.chart, "--reuse-values", "--set", values)
}

// kill kills the broker of a pod, and waits until the kubelet has restarted it.
func (r release) kill(ordinal int) {
	r.t.Helper()
	before := r.pods()[ordinal].Status.ContainerStatuses[0]
	id := strings.TrimPrefix(before.ContainerID, "containerd://")
	r.run("ctr -n k8s.io tasks kill -s KILL " + id)
	await(r.t, "the killed pod is ready", func() (string, bool) {
		p := r.pods()[ordinal]
		restarted := p.Status.ContainerStatuses[0].RestartCount > before.RestartCount
		return fmt.Sprintf("%+v", p), restarted && p.ready()
	})
}

// address returns the URL of the Service or of a pod.
func (r release) address(object string) string {
	return "tcp://" + run(r.t, r.kubectl("get", object, "-o",
		"jsonpath={.spec.clusterIP}{.status.podIP}")) + ":61616"
}

func TestTheChartOnAKubelet(t *testing.T) {
	c := startCluster(t, artifact(t, "*-linux-amd64.image.tar"))
	t.Run("replicated", func(t *testing.T) { testGroup(t, c.install(t, "group", "replicated", 3)) })
	t.Run("mesh", func(t *testing.T) { testMesh(t, c.install(t, "mesh", "mesh", 2)) })
}

func testMesh(t *testing.T, r release) {
	crossing := startPacedSender(t, podSendPause, r.address("pod/mesh-1"), "crossing")
	r.kill(1)
	crossing.finish()
	crossing.check(r.address("pod/mesh-0"))

	handedOver := startPacedSender(t, podSendPause, r.address("pod/mesh-1"), "handed-over")
	handedOver.finish()
	r.upgrade("replicas=1")
	r.awaitVersion("first", 1, 1)
	handedOver.check(r.address("service/mesh"))
}

func testGroup(t *testing.T, r release) {
	const members, majority = 3, 2
	service := r.address("service/group")
	l := startPacedSender(t, podSendPause, service, "kill")
	r.kill(r.master())
	l.finish()
	l.check(service)

	r.awaitVersion("first", members, 0)
	l = startPacedSender(t, podSendPause, service, "update")
	r.upgrade("podAnnotations.version=second")
	r.awaitVersion("second", members, majority)
	l.finish()
	l.check(service)

	// A pod with another token runs, but cannot join. The update must go no further.
	l = startPacedSender(t, podSendPause, service, "halted")
	before := r.pods()
	r.createSecret("wrong", "the-token-of-another-group")
	r.upgrade("podAnnotations.version=wrong,auth.existingSecret=wrong")
	await(t, "the first new pod is refused", func() (string, bool) {
		log, _ := try(r.kubectl("logs", "group-2"))
		pods := r.pods()
		replaced := len(pods) == members && pods[2].Metadata.Annotations["version"] == "wrong"
		return log, replaced && strings.Contains(log, "securityToken")
	})
	l.awaitMore(int64(4 * minReadyTime / podSendPause))
	for i, p := range r.pods() {
		untouched := p.Metadata.UID == before[i].Metadata.UID
		if want := i < majority; untouched != want || p.ready() != want {
			t.Fatalf("after the wrong update, pod %d is %+v", i, p)
		}
	}
	r.helm("rollback", r.name)
	r.awaitVersion("second", members, majority)
	l.finish()
	l.check(service)
}

// master returns the ordinal of the pod that the Service selects.
func (r release) master() (ordinal int) {
	await(r.t, "one master", func() (string, bool) {
		masters := 0
		for i, p := range r.pods() {
			if p.Metadata.Labels["hopwire/role"] == "master" {
				ordinal = i
				masters++
			}
		}
		return fmt.Sprint(masters, " masters"), masters == 1
	})
	return ordinal
}
