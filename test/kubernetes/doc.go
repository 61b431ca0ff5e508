// Package kubernetes tests the Helm chart without a cluster. It renders the chart with Helm, and
// runs the pods as containers of package sandbox. The tests play the parts of Kubernetes that the
// pods depend on: the kubelet, the DNS, the Service, and the API with the chart's Role.
package kubernetes
