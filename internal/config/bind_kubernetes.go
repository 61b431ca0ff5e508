package config

import (
	"cmp"
	"regexp"
	"slices"
	"sync"

	"hopwire/internal/config/schema"
	"hopwire/internal/netio/discovery"
)

// Two add-ons of ActiveMQ ask the API of Kubernetes for their peers:
//
//	kube://SERVICE:61616/?transportType=tcp&queryInterval=30    the endpoints of a Service
//	k8s://NAMESPACE?podLabelKey=app&podLabelValue=activemq      the pods with a label
//
// Hopwire asks the DNS, which has the same answer if there is a headless Service. No option of
// theirs stops a start, because earlier versions started without reading them.

var dnsLabel = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`^[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?$`)
})

func isKubernetes(u *URI) bool { return u.Scheme == "kube" || u.Scheme == "k8s" }

// kubernetesService returns the Service that stands for a kube: or k8s: URI, or why there is none.
func kubernetesService(u *URI) (d discovery.DNS, why string) {
	const instead = "; create a headless Service, and write dns://SERVICE:61616"
	d = discovery.DNS{Name: u.Host, Port: cmp.Or(u.Port, defaultPeerPort)}
	if u.Host == "" || u.Port == "0" {
		return d, u.Scheme + ": has no name or no valid port" + instead
	}
	label := ""
	for _, o := range u.Options {
		switch {
		case u.Scheme == "kube" && o.Name == "transportType" && o.Value == "ssl":
			d.Scheme = o.Value
		case u.Scheme == "kube" && o.Name == "transportType" && o.Value != "tcp" && o.Value != "nio":
			return d, "kube: has a transportType other than tcp and ssl" + instead
		case u.Scheme == "kube", o.Name == "podLabelKey":
		case o.Name == "podLabelValue":
			label = o.Value
		default: // it may change the peers' port or scheme
			return d, "option " + o.Name + " of k8s: is not supported" + instead
		}
	}
	if u.Scheme == "kube" {
		return d, ""
	}
	if !dnsLabel().MatchString(label) || !dnsLabel().MatchString(u.Host) {
		return d, "k8s: needs a namespace, and a podLabelValue that can name a Service" + instead
	}
	d.Name = label + "." + u.Host + ".svc"
	return d, ""
}

// kubernetesAgent binds a connector's kube:// or k8s://, if the DNS can serve it.
func (b *builder) kubernetesAgent(c *Network, at Pos) {
	d, why := kubernetesService(c.URI)
	if why != "" {
		return
	}
	defaults := b.newBean(schema.OptionsAt("dns"), at)
	d.Interval = defaults.millis("refreshInterval")
	c.Agent, c.BackOff = d, b.backOff(defaults)
	b.Notice(at, Warning, Differs, "%s: asks the DNS for %s, and not the API of Kubernetes",
		c.URI.Scheme, d.Name).
		So("it finds each pod only if that Service is headless").
		Fix("let a Service of that name with clusterIP: None select the brokers")
	for _, o := range c.URI.Options {
		if !slices.Contains([]string{"transportType", "queryInterval", "podLabelKey", "podLabelValue"},
			o.Name) {
			b.Notice(at, NotSupported, Differs, "option %s of kube: is not supported", o.Name).
				So("it has no effect").Fix("write dns:// in place of kube://")
		}
	}
}
