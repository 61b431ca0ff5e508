// Package deploy implements hopwire deploy: it makes the packaged service on each host run the
// files of a cluster's directory. It reaches a host only through the system's ssh, which runs the
// functions of host.sh as root. They need nothing that Hopwire 0.5.0 lacks.
//
// Run first asks every host what it has, and plans its steps. Then it takes the steps that end no
// connection. Last it restarts one broker at a time, and gives a host its files only just before
// its restart, so that a change which breaks a broker reaches no second host.
//
// The package keeps no record, so a run can be repeated from any machine: a host remembers by
// itself that its restart is due. The members of a group and their roles come from the running
// group, and are never changed.
package deploy
