package kubernetes

import (
	"fmt"
	"strings"
	"testing"

	"hopwire/client"
	"hopwire/test/kit/wait"
)

func TestWithRelayClientsEveryPodServesBehindAPlainService(t *testing.T) {
	t.Parallel()
	inSandbox(t, func(binary string) {
		c := install(t, binary, "mode=replicated,relayClients=true,tls.secretName=tls")
		args := fmt.Sprint(c.set.Spec.Template.Spec.Containers[0].Args)
		if c.objects["Role/"+name] != nil || strings.Contains(args, "--role-label") {
			t.Errorf("the pods have a Role, or label themselves: %s", args)
		}
		c.secrets[name]["metrics-password"] = password
		c.start(0, 1, 2)
		if ips := c.endpoints(); len(ips) != 3 {
			t.Errorf("endpoints = %v, want all pods", ips)
		}
		for ordinal, p := range c.pods {
			wait.For(t, wait.Timeout, "taking clients", func() (string, bool) {
				return c.get(p, "/health/clients", "", "")
			})
			send(t, c.session(ordinal, c.secrets[name]["password"]), client.Queue("q"), "m", 10)
		}
		for _, p := range c.pods {
			wait.For(t, wait.Timeout, "the backlog", func() (string, bool) {
				body, _ := c.get(p, "/api/v1/backlog?queue=q", c.secrets[name]["metrics-username"], password)
				return body, strings.Contains(body, `"messages":30,`)
			})
		}
	})
}

func TestRelayingAndTheServicesConsolePortAreOffByDefault(t *testing.T) {
	t.Parallel()
	for set, want := range map[string]bool{"mode=replicated": false,
		"mode=replicated,relayClients=true,service.console=true": true} {
		objects := render(t, set)
		relays := strings.Contains(objects["ConfigMap/"+name].Data["activemq.xml"], "relayClients")
		hasConsole := strings.Contains(fmt.Sprint(objects["Service/"+name].Spec.Ports), "8161")
		if relays != want || hasConsole != want {
			t.Errorf("%s: relays %t, port 8161 %t; want %t", set, relays, hasConsole, want)
		}
	}
}
