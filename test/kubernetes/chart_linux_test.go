package kubernetes

import (
	"bytes"
	"errors"
	"io"
	"os/exec"
	"reflect"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"hopwire"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
)

const (
	chart     = "../../packaging/helm/hopwire"
	namespace = "shop"
	name      = "mq-hopwire"
	closed    = "--values=" + chart + "/values-closed.yaml"
	pairSet   = "mode=failover,failover.existingSecret=db,failover.url=jdbc:postgresql://db/mq"
)

// object has the fields that the tests use, of all kinds of Kubernetes objects.
type object struct {
	Kind     string
	Metadata struct {
		Name        string
		Annotations map[string]string
	}
	Data  map[string]string
	Rules []struct {
		Resources, Verbs []string
		ResourceNames    []string `yaml:"resourceNames"`
	}
	Spec struct {
		Replicas int
		Selector map[string]yaml.Node
		Ports    []struct {
			Name string
			Port uint16
		}
		Ingress  []policyRule
		Egress   []policyRule
		Template podTemplate
		Claims   []yaml.Node `yaml:"volumeClaimTemplates"`
	}
}

type podTemplate struct {
	Metadata struct{ Labels, Annotations map[string]string }
	Spec     struct {
		Security struct {
			User uint32 `yaml:"runAsUser"`
		} `yaml:"securityContext"`
		Volumes []struct {
			Name      string
			ConfigMap struct{ Name string } `yaml:"configMap"`
			Secret    struct {
				Name string `yaml:"secretName"`
			}
		}
		Containers []containerSpec
	}
}

type containerSpec struct {
	Image string
	Args  []string
	Env   []struct {
		Name, Value string
		From        struct {
			Secret struct{ Name, Key string } `yaml:"secretKeyRef"`
			Field  struct {
				Path string `yaml:"fieldPath"`
			} `yaml:"fieldRef"`
		} `yaml:"valueFrom"`
	}
	Liveness  probe `yaml:"livenessProbe"`
	Readiness probe `yaml:"readinessProbe"`
	Mounts    []struct {
		Name     string
		Path     string `yaml:"mountPath"`
		ReadOnly bool   `yaml:"readOnly"`
	} `yaml:"volumeMounts"`
}

type probe struct {
	Get struct{ Path, Scheme string } `yaml:"httpGet"`
}

func helm(t *testing.T, args ...string) ([]byte, error) {
	t.Helper()
	cmd := exec.Command(need.Helm(t), append(args, "--namespace", namespace)...)
	cmd.Env = []string{"HOME=" + t.TempDir()} // without the user's clusters and plugins
	return cmd.CombinedOutput()
}

// render returns the objects of a release by "KIND/NAME".
func render(t *testing.T, set string, flags ...string) map[string]*object {
	t.Helper()
	text, err := helm(t, append([]string{"template", "mq", chart, "--set", set}, flags...)...)
	if err != nil {
		t.Fatalf("helm template: %v\n%s", err, text)
	}
	all := map[string]*object{}
	for documents := yaml.NewDecoder(bytes.NewReader(text)); ; {
		var o object
		err := documents.Decode(&o)
		if errors.Is(err, io.EOF) {
			return all
		}
		must.OK(t, err)
		all[o.Kind+"/"+o.Metadata.Name] = &o
	}
}

func TestHelmLintAcceptsTheChart(t *testing.T) {
	t.Parallel()
	const more = "tls.secretName=tls,tls.needClientAuth=true,metrics.serviceMonitor.enabled=true," +
		"failover.caSecret=ca,ports.amqp=5671,image.pullSecrets={a},config.attributes.useJmx=false"
	for _, set := range []string{"mode=mesh", more, pairSet + "," + more,
		pairSet + ",failover.url=jdbc:mysql://db/mq", pairSet + ",failover.url=jdbc:mariadb://db/mq",
		"mode=replicated," + more} {
		if out, err := helm(t, "lint", "--strict", chart, "--set", set); err != nil {
			t.Errorf("%s: %v\n%s", set, err, out)
		}
	}
}

func TestMistakesInTheValuesAreRefused(t *testing.T) {
	t.Parallel()
	for set, want := range map[string]string{
		"replicaCount=3":             "replicaCount",
		"ports.stomp=61616":          "two protocols have the same port",
		"mode=failover":              "needs failover.url",
		"auth.username=a<b":          "username",
		"tls.needClientAuth=true":    "needs tls.secretName",
		"mode=replicated,replicas=4": "needs an odd number of replicas",
		pairSet + "?password=x":      "has a password",

		"jmx.enabled=true,ports.mqtt=1099": "needs the port 1099",

		"relayClients=true":                                            "needs the mode replicated",
		"electionTimeout=999":                                          "electionTimeout",
		"offeredInactivityDuration=0":                                  "offeredInactivityDuration",
		"tls.generate=true,tls.secretName=a":                           "exclude each other",
		"auth.users[0].name=app,auth.users[0].groups={a}":              "the name app is taken",
		"auth.rights[0].read={a}":                                      "queue",
		"auth.rights[0].queue=a,config.plugins=<authorizationPlugin/>": "exclude each other",

		pairSet + ",networkPolicy.enabled=true,networkPolicy.restrictEgress=true": "their database",
	} {
		if out, err := helm(t, "template", "mq", chart, "--set", set); err == nil ||
			!strings.Contains(string(out), want) {
			t.Errorf("%s: %v\n%.500s\nwant an error with %q", set, err, out, want)
		}
	}
}

func TestThePodsServeJMXOnlyIfAsked(t *testing.T) {
	t.Parallel()
	const policy = ",networkPolicy.enabled=true,networkPolicy.console[0].ipBlock.cidr=10.0.0.0/8"
	for set, want := range map[string][]string{
		"mode=mesh" + policy: nil,
		"jmx=null":           nil,
		"jmx.enabled=true" + policy: {"--jmx=$(HOPWIRE_BIND):1099", "containerPort: 1099",
			"targetPort: jmx", "- port: 1099"},
		"jmx.enabled=true,tls.secretName=tls": {"--jmx=ssl://$(HOPWIRE_BIND):1099",
			"--jmx-public-address=$(POD_NAME)." + name + "-pods."},
		"jmx.enabled=true,jmx.publicHost=localhost": {"--jmx-public-address=localhost"},
	} {
		out, err := helm(t, "template", "mq", chart, "--set", set)
		if err != nil || want == nil && strings.Contains(string(out), "jmx") {
			t.Errorf("%s: %v\n%s", set, err, out)
		}
		for _, text := range want {
			if !strings.Contains(string(out), text) {
				t.Errorf("%s: no %s", set, text)
			}
		}
	}
}

// Kubernetes waits five minutes before it replaces the pod of a failed node.
func TestMessagesInDoubtOutwaitTheReplacementOfAPod(t *testing.T) {
	t.Parallel()
	for set, want := range map[string]string{"mode=mesh": "", "mesh.inDoubtTimeout=null": "",
		"mesh.inDoubtTimeout=86400000": "86400000", "mesh.inDoubtTimeout=never": "never"} {
		file := render(t, set)["ConfigMap/"+name].Data["activemq.xml"]
		_, rest, _ := strings.Cut(file, `inDoubtTimeout="`)
		if got, _, _ := strings.Cut(rest, `"`); got != want {
			t.Errorf("%s: inDoubtTimeout is not %q in\n%s", set, want, file)
		}
	}
}

func TestTheClientsOfAMeshRoamUnlessThatIsTurnedOff(t *testing.T) {
	t.Parallel()
	for set, want := range map[string]int{"mode=mesh": 1, "mesh.roamingClients=false": 0,
		"mesh.roamingClients=null": 0, "mesh.followDurable=false": 0,
		"config.attributes.roamingClients=true": 1} {
		file := render(t, set)["ConfigMap/"+name].Data["activemq.xml"]
		if got := strings.Count(file, `roamingClients="true"`); got != want {
			t.Errorf("%s: roamingClients is set %d times, want %d, in\n%s", set, got, want, file)
		}
	}
}

func TestAMeshPrefersLocalConsumersOnlyOnRequest(t *testing.T) {
	t.Parallel()
	for set, want := range map[string]string{
		"mode=mesh":                      `<policyEntry queue=">">`,
		"mesh.preferLocalConsumers=true": `<policyEntry queue=">" preferLocalConsumers="true">`,
	} {
		file := render(t, set)["ConfigMap/"+name].Data["activemq.xml"]
		if !strings.Contains(file, want) {
			t.Errorf("%s: %s is not in\n%s", set, want, file)
		}
	}
}

func TestAPodLeavesOnADiskStallOnlyOnRequest(t *testing.T) {
	t.Parallel()
	for set, want := range map[string]int{"mode=mesh": 0, "mesh.leaveOnDiskStall=true": 1,
		"mesh.leaveOnDiskStall=true,config.attributes.leaveOnDiskStall=true": 1} {
		file := render(t, set)["ConfigMap/"+name].Data["activemq.xml"]
		if got := strings.Count(file, `leaveOnDiskStall="true"`); got != want {
			t.Errorf("%s: leaveOnDiskStall is set %d times, want %d, in\n%s", set, got, want, file)
		}
	}
}

// The pods trust each other as the user of their own connector.
func TestPermissionsOfOnesOwnShutOutNoOtherBroker(t *testing.T) {
	t.Parallel()
	const perms = "config.plugins=<authorizationPlugin/>"
	for set, want := range map[string]int{"mode=mesh": 0, perms: 0,
		perms + ",mesh.roamingClients=false": 0, perms + ",config.attributes.peerGroups=own": 0} {
		file := render(t, set)["ConfigMap/"+name].Data["activemq.xml"]
		if got := strings.Count(file, `peerGroups="brokers"`); got != want {
			t.Errorf("%s: peerGroups is set %d times, want %d, in\n%s", set, got, want, file)
		}
	}
}

func TestTheElectionTimeoutIsInTheFileOnlyIfItIsSet(t *testing.T) {
	t.Parallel()
	fileOf := func(set string) string { return render(t, set)["ConfigMap/"+name].Data["activemq.xml"] }
	if file := fileOf("mode=replicated"); strings.Contains(file, "electionTimeout") {
		t.Errorf("by default, the file is\n%s", file)
	}
	file := fileOf("mode=replicated,electionTimeout=5000")
	if !strings.Contains(file, `electionTimeout="5000"`) {
		t.Errorf("the file is\n%s", file)
	}
}

func TestTheOfferedInactivityDurationCanBeRaised(t *testing.T) {
	t.Parallel()
	for set, want := range map[string]string{
		"mode=replicated": "2000",
		"mode=replicated,offeredInactivityDuration=null": "2000",
		pairSet + ",offeredInactivityDuration=10000":     "10000",
	} {
		file := render(t, set)["ConfigMap/"+name].Data["activemq.xml"]
		if !strings.Contains(file, "wireFormat.offeredInactivityDuration="+want+`"`) {
			t.Errorf("%s: no offeredInactivityDuration of %s in\n%s", set, want, file)
		}
	}
}

func TestTheURLInTheNotesFitsTheKeepAlives(t *testing.T) {
	t.Parallel()
	for set, want := range map[string]string{
		"mode=mesh":       "91000",
		"mode=replicated": "7000",
		"mode=replicated,offeredInactivityDuration=null": "7000",
		pairSet + ",offeredInactivityDuration=10000":     "31000",
	} {
		text, err := helm(t, "install", "mq", chart, "--dry-run=client", "--set", set)
		_, notes, _ := strings.Cut(string(text), "NOTES:")
		if !strings.Contains(notes, ")?nested.connectionTimeout=2000&nested.soTimeout="+want+"\n") {
			t.Errorf("%s: %v, want a soTimeout of %s in\n%s", set, err, want, notes)
		}
	}
}

func TestScalingRestartsNoPod(t *testing.T) {
	t.Parallel()
	two := render(t, "replicas=2")["StatefulSet/"+name].Spec.Template
	five := render(t, "replicas=5")["StatefulSet/"+name].Spec.Template
	if !reflect.DeepEqual(two, five) {
		t.Errorf("the pods differ:\n%+v\n%+v", two, five)
	}
	if got, want := two.Spec.Containers[0].Image, "hopwire:"+hopwire.Version; got != want {
		t.Errorf("the image is %s, want %s; update Chart.yaml", got, want)
	}
}

func TestArgoCDRunsTheMajorityGuardBeforeASync(t *testing.T) {
	t.Parallel()
	jobOf := func(set string) (job *object) {
		for _, o := range render(t, set) {
			if o.Kind == "Job" {
				job = o
			}
		}
		return job
	}
	job := jobOf("mode=replicated,replicas=5")
	if job == nil || job.Metadata.Annotations["argocd.argoproj.io/hook"] != "PreSync" {
		t.Fatalf("the job is %+v", job)
	}
	pod := job.Spec.Template
	if args := pod.Spec.Containers[0].Args; len(args) != 1 || args[0] != "--guard-update=5" {
		t.Errorf("the job's arguments are %q", args)
	}
	if pod.Metadata.Labels["app.kubernetes.io/name"] == "hopwire" {
		t.Error("the job's pod counts as a broker")
	}
	for _, set := range []string{"mode=mesh", "mode=replicated,syncGuard=false",
		"mode=replicated,image.tag=0.10.0"} {
		if jobOf(set) != nil {
			t.Errorf("%s has the job", set)
		}
	}
}
