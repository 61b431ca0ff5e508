// Package security authenticates connections and authorizes access to destinations. Simple
// implements ActiveMQ's simpleAuthenticationPlugin, whose users, passwords and groups are listed in
// the broker's configuration file. Map implements its authorizationMap.
package security
