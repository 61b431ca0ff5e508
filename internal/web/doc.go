// Package web is a broker's HTTP server. It owns the listeners, the logins and the limits, and
// mounts the console, the API and the other views of the management model, which are its
// subpackages.
//
// A request passes these steps, of which the probes below /health need only the first:
//
//  1. The limits on connections, sizes and time (listener.go).
//  2. The client's address, if only some are allowed.
//  3. The page that has caused the request, against cross-site request forgery (origin.go).
//  4. The login. Without one, the client must be on this machine and name it as the Host, against
//     DNS rebinding (login.go). A browser may be sent to an identity provider (signon.go).
//  5. A free slot among the concurrent requests of its kind (routes.go).
//
// A slave of a replicated store then passes the API and the commands to its master (relay.go).
// The routes about other brokers are passed to those brokers with the login (allbrokers.go).
//
// The file server has its own roles and slots, and also takes a login in the path (files.go).
//
// The JMX port is a server of its own, with the same rules for logins and connections (jmx.go).
//
// The views do not check permissions. A request that may change nothing has a context of
// manage.ReadOnly, in which the model refuses changes. That covers the read-only role, and the GET
// requests that change something, such as Jolokia's exec. The context of anybody but an
// administrator also has manage.OperatorLimits, which package guard enforces.
package web
