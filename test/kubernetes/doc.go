// Package kubernetes tests the Helm chart in two halves. Helm installs it on a real kube-apiserver,
// where no pod runs. And the rendered pods run as containers of package sandbox, while the tests
// play the kubelet, the DNS, the Service, and the API with the chart's Role.
package kubernetes
