// Package security authenticates connections and authorizes access to destinations. Simple
// implements ActiveMQ's simpleAuthenticationPlugin, whose users, passwords and groups are listed in
// the broker's configuration file. Map implements its authorizationMap.
//
// Below it, package jaas implements the JAAS plugins with the help of loginconfig and ldap, and
// package throttle slows down failed logins of any kind.
package security
