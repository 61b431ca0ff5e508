package need

import "testing"

// KubeAPIServer returns the path of kube-apiserver. etcd is in the same directory.
func KubeAPIServer(t testing.TB) string {
	t.Helper()
	return require(t, "KubeAPIServer", kubeAPIServer())
}
