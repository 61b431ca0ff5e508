// Package sandbox runs containers in tests, without a container engine. A test repeats itself in
// user, network and mount namespaces of its own, where loopback is the only network. There it
// starts processes in a read-only chroot, as any user and as process 1.
package sandbox
