package kubernetes

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"hopwire/client"
)

// policyRule is a rule of a NetworkPolicy.
type policyRule struct {
	From, To []struct {
		Pods struct {
			Labels map[string]string `yaml:"matchLabels"`
		} `yaml:"podSelector"`
	}
	Ports []struct{ Port int }
}

// summary returns "PORTS: LABELS" for each rule. A rule without labels is for every address.
func summary(rules []policyRule) (lines []string) {
	for _, r := range rules {
		line := fmt.Sprint(r.Ports, ":")
		for _, peer := range slices.Concat(r.From, r.To) {
			line += fmt.Sprint(" ", peer.Pods.Labels)
		}
		lines = append(lines, line)
	}
	return lines
}

func TestTheNetworkPolicyOpensEachPortOnlyToItsUsers(t *testing.T) {
	t.Parallel()
	const (
		own     = "[{61618}]: map[app.kubernetes.io/instance:mq app.kubernetes.io/name:hopwire]"
		clients = "[{61616}]: map[mq-hopwire-client:true]"
		dns     = "[{53} {53}]:"
		api     = "[{443} {6443}]:"
	)
	for _, c := range []struct {
		set             string
		ingress, egress []string
	}{
		{"mode=mesh", []string{clients, own}, []string{dns, api, own}},
		{"mesh.handOverSeconds=0,networkPolicy.console[0].podSelector.matchLabels.a=b",
			[]string{clients, "[{8161}]: map[a:b]", own}, []string{dns, own}},
		{pairSet + ",networkPolicy.egress[0].ports[0].port=5432", []string{clients},
			[]string{dns, api, "[{5432}]:"}},
	} {
		policy := render(t, c.set, closed)["NetworkPolicy/"+name].Spec
		in, out := summary(policy.Ingress), summary(policy.Egress)
		if !slices.Equal(in, c.ingress) || !slices.Equal(out, c.egress) {
			t.Errorf("%s: ingress %q, egress %q", c.set, in, out)
		}
	}
}

// During an upgrade, a container that restarts has the new ConfigMap and its pod's old variables.
func TestARemovedUsersPasswordPassesToNoOtherUser(t *testing.T) {
	t.Parallel()
	withUsers := func(names ...string) map[string]*object {
		var set []string
		for i, user := range names {
			set = append(set, fmt.Sprintf("auth.users[%d].name=%s,auth.users[%[1]d].groups={g}", i, user))
		}
		return render(t, strings.Join(set, ","))
	}
	old := withUsers("gone", "kept")["StatefulSet/"+name].Spec.Template.Spec.Containers[0]
	file := withUsers("kept")["ConfigMap/"+name].Data["activemq.xml"]
	var used []string
	for _, v := range old.Env {
		key := v.From.Secret.Key
		if strings.HasPrefix(key, "password-") && strings.Contains(file, "'"+v.Name+"'") {
			used = append(used, key)
		}
	}
	if !slices.Equal(used, []string{"password-kept"}) {
		t.Errorf("the new file reads %q from the old pod", used)
	}
}

func TestAClosedMeshEnforcesPermissionsAndHandsOver(t *testing.T) {
	t.Parallel()
	inSandbox(t, func(binary string) {
		c := install(t, binary, "replicas=2", closed)
		c.secrets[name]["console-password"] = password
		c.start(0, 1)
		c.awaitStatus(0, "ssl://"+name+"-1", true)
		orders := client.Queue("orders.new")
		app := c.session(1, c.secrets[name]["password"])
		billing := c.session(0, "", client.WithLogin("billing", c.secrets[name]["password-billing"]))
		expect(t, billing, client.Queue("orders.none"), nil)

		_, read := app.Consumer(t.Context(), orders)
		_, write := billing.Producer(t.Context(), orders)
		_, other := app.Producer(t.Context(), client.Queue("salaries"))
		_, watch := app.Consumer(t.Context(), client.Topic("ActiveMQ.Advisory.Connection"))
		for i, err := range []error{read, write, other, watch} {
			if err == nil || !strings.Contains(err.Error(), "not authorized") {
				t.Errorf("request %d: %v, want a refusal", i, err)
			}
		}

		kept := send(t, app, client.Queue("orders.kept"), "k", 20)
		expect(t, billing, orders, send(t, app, orders, "m", 20))
		c.scale(1)
		c.stop(1, 0, "its store is empty")
		expect(t, billing, client.Queue("orders.kept"), kept)
	})
}
