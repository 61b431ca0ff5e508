package jmx

import (
	"cmp"
	"crypto/sha256"
	"sync"

	"hopwire/internal/java/rmi"
	"hopwire/internal/java/serial"
)

// method is a method of a remote object.
type method struct {
	name, descriptor string
	run              func(*call) (serial.Value, error)
	// usesBeans gives the call a view and one of the slots for running calls.
	usesBeans bool
	// callsBean means that Java declares the exceptions that wrap those of an MBean.
	callsBean bool
}

// The types in the descriptors of methods.
const (
	aString  = "Ljava/lang/String;"
	anObject = "Ljava/lang/Object;"
	aRemote  = "Ljava/rmi/Remote;"
	objIDs   = "[Ljava/rmi/server/ObjID;"
)

// BoundName is the name of the server in the registry, and so the end of its URL.
const BoundName = "jmxrmi"

func serverID(identity string) (id rmi.ObjectID) {
	sum := sha256.Sum256([]byte(identity))
	copy(id[:], sum[:])
	return id
}

// The methods of the registry and of the collector, in the order of their numbers.
var (
	registryMethods = []method{
		{name: "bind", descriptor: "(" + aString + aRemote + ")"},
		{name: "list", descriptor: "()", run: listNames},
		{name: "lookup", descriptor: "(" + aString + ")", run: lookUp},
		{name: "rebind", descriptor: "(" + aString + aRemote + ")"},
		{name: "unbind", descriptor: "(" + aString + ")"},
	}
	collectorMethods = []method{
		// A session that its client has dropped ends with its lease.
		{name: "clean", descriptor: "(" + objIDs + "JLjava/rmi/dgc/VMID;Z)",
			run: func(*call) (serial.Value, error) { return rmi.Void{}, nil }},
		{name: "dirty", descriptor: "(" + objIDs + "JLjava/rmi/dgc/Lease;)", run: renewLeases},
	}
)

var serverMethods = sync.OnceValue(func() map[int64]*method {
	return byHash([]method{
		{name: "getVersion", descriptor: "()" + aString,
			run: func(*call) (serial.Value, error) { return "1.0 Hopwire", nil }},
		{name: "newClient", run: logIn,
			descriptor: "(" + anObject + ")Ljavax/management/remote/rmi/RMIConnection;"},
	})
})

func byHash(methods []method) map[int64]*method {
	table := make(map[int64]*method, len(methods))
	for i, m := range methods {
		table[rmi.MethodHash(m.name, m.descriptor)] = &methods[i]
	}
	return table
}

// route finds the method of a call, and its session if it has one.
func (c *call) route(next *rmi.Call) (*method, *exception) {
	numbered := func(methods []method) *method {
		if next.Operation < 0 || int(next.Operation) >= len(methods) {
			return nil
		}
		return &methods[next.Operation]
	}
	var m *method
	switch {
	case c.server.options.RegistryNeedsTLS && !c.Secure:
		return nil, throw(rmi.AccessException, "this JMX port requires TLS, also for its registry")
	case next.Object == rmi.Registry:
		m = numbered(registryMethods)
	case next.Object == rmi.Collector:
		m = numbered(collectorMethods)
	case c.server.options.TLS != nil && !c.Secure:
		return nil, throw(rmi.AccessException, "this JMX port requires TLS")
	case next.Object == c.server.id:
		m = serverMethods()[next.Hash]
	case serverMethods()[next.Hash] != nil:
		return nil, throw(rmi.NoSuchObjectException, "this is not the broker that you have asked for;"+
			" start that broker with a --jmx-public-address that leads to it alone")
	default:
		if c.session = c.server.sessions.find(next.Object); c.session == nil {
			return nil, errSessionEnded()
		}
		c.ctx = c.session.asOperator(c.ctx, c.remote)
		m = sessionMethods()[next.Hash]
	}
	switch {
	case m == nil:
		return nil, throw(rmi.UnmarshalException, "Hopwire does not know the method of this call")
	case m.run == nil:
		return nil, throw(rmi.AccessException, "%s is refused: the registry cannot be changed", m.name)
	}
	return m, nil
}

func listNames(c *call) (serial.Value, error) {
	return serial.ArrayOf("java.lang.String", c.server.boundName()), nil
}

func (s *Server) boundName() string { return cmp.Or(s.options.Path, BoundName) }

func lookUp(c *call) (serial.Value, error) {
	if name := c.server.boundName(); c.text(0) != name && c.text(0) != BoundName {
		return nil, throw(rmi.NotBoundException, "%.100s; end the URL with /%s", c.text(0), name)
	}
	return c.stub(serverStub, c.server.id), nil
}

func renewLeases(c *call) (serial.Value, error) {
	ids, _ := serial.Elements(c.args[0])
	for _, id := range ids {
		c.server.sessions.renew(rmi.ObjectIDOf(id))
	}
	return rmi.Lease(leaseTime), nil
}

func (p *peer) stub(c *serial.Class, id rmi.ObjectID) *serial.Object {
	o := &p.server.options
	host := p.local.Addr().String()
	if o.PublicHost != nil {
		host = o.PublicHost(p.local.Addr())
	}
	return rmi.Stub(c, rmi.Endpoint{Host: host, Port: cmp.Or(o.PublicPort, int(p.local.Port())),
		TLS: o.TLS != nil}, id)
}
