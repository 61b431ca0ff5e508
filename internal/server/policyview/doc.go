// Package policyview puts the policy that is in force for a destination into words, with the names
// that activemq.xml uses.
//
// It reads the policy.Entry that the destination has, and not the file. The two differ after a
// reload, because some changes apply only to new destinations or after a restart.
package policyview
