// Package deploy implements hopwire deploy: it makes the packaged service on each host run the
// files of a cluster's directory, which this package calls the folder. It reaches a host only
// through the system's ssh, which runs the functions of host.sh as root. They need nothing that
// the last release lacks.
//
// # A run
//
// Run locks the hosts (lock.go), asks each what it has (host.go), refuses to overwrite what the
// folder has not seen (unseen.go), and plans each host's steps (plan.go). Then it takes the steps
// that end no connection. Last it restarts one broker at a time, and gives a host its files only
// just before its restart, so that a change which breaks a broker reaches no second host
// (rollout.go). A host that fails gets its earlier files back (restore.go).
//
// The members of a group and their roles come from the running group, and are never changed.
//
// # Migrated hosts
//
// Fetch can also take over hosts that run their owner's files (takeover.go). A run then has the
// same steps, with three differences. The unit says where the files are and how the broker reads
// them (migrated.go). migrated.sh replaces the functions of host.sh that touch those files. And a
// host has joined when its earlier bridges run again (links.go).
//
// # Who remembers what
//
// Each host keeps a record and its own files for each of its last deployments (record.go). No host
// has another host's key, or the key of the authority. A host also remembers that its restart is
// due, so an interrupted run can be repeated from any machine.
//
// Each copy of the folder remembers what it has last seen on each host (memory.go). That is the
// common ancestor by which Fetch merges the hosts' changes with the folder's own (merge.go).
//
// # Secrets
//
// The output of a script may end up in the log of sudo. So hosts report digests, and a file is read
// from a host only if its content is needed and the folder has never had it.
package deploy
