// Package mbean has ActiveMQ's MBeans, as a view of the management model. The packages jolokia and
// jmx serve them. docs/reference/jolokia.md lists the differences from ActiveMQ.
//
// There is no registry of MBeans. Each request has a View, which finds the families of MBeans that
// a name can match and builds their members from the model. A Class is a table of attributes and
// operations over such a snapshot.
//
// The package checks no login: the model refuses changes in a context of manage.ReadOnly.
package mbean

import (
	"cmp"
	"context"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"hopwire/internal/domain/message"
	"hopwire/internal/manage/operate"
)

// MaxValues limits the MBeans that one View examines and the values that it reads, together.
const MaxValues = 1_000_000

// Options configure a Server.
type Options struct {
	// Log gets the changes that the model does not log itself. nil discards them.
	Log *slog.Logger
	// Stoppable gives the broker's MBean the operations that stop it.
	Stoppable bool
	// Domain is the broker's jmxDomainName, or "" for ActiveMQ's default.
	Domain string
}

// Server has the MBeans of one subject. It is safe for concurrent use.
type Server struct {
	subject   operate.Subject
	log       *slog.Logger
	stoppable bool
	domain    string
	process   process
	identity  atomic.Pointer[identity]
}

// NewServer returns the MBeans of a subject.
func NewServer(subject operate.Subject, o Options) *Server {
	return &Server{subject: subject, log: cmp.Or(o.Log, slog.New(slog.DiscardHandler)),
		stoppable: o.Stoppable, domain: cmp.Or(o.Domain, activeMQDomain)}
}

// View returns a view for one request. Browsed messages count as used memory until ctx ends.
func (s *Server) View(ctx context.Context) *View {
	v := &View{ctx: ctx, server: s, domain: s.domain, nowMs: time.Now().UnixMilli()}
	v.ops, _ = s.subject.Operations() // a slave has none, and only a Broker MBean
	return v
}

// Begin begins another part of a bulk request, with a context of its own.
func (v *View) Begin(ctx context.Context) {
	v.ctx = ctx
	v.err = nil
}

// Version returns the broker's version.
func (v *View) Version() string { return v.identity().version }

// FirstError returns the failure of a query since Begin, or else err. A query that fails gives
// empty results, so call it before you use any result of the view.
func (v *View) FirstError(err error) error {
	return cmp.Or(v.err, err)
}

// Spend counts work against MaxValues, and reports whether the request may go on.
func (v *View) Spend(values int) bool {
	if v.spent += values; v.spent > MaxValues && v.err == nil {
		v.err = message.Errorf(message.Limit, "a request may read at most %d values; name the"+
			" attributes, narrow the pattern or split the bulk request", MaxValues)
	}
	return v.err == nil
}

// FindOne returns the MBean with a name.
func (v *View) FindOne(name ObjectName) (Bean, error) {
	if !name.IsPattern() {
		if beans := v.Find(name); len(beans) > 0 {
			return beans[0], nil
		}
	}
	return Bean{}, NoBean("%s", name)
}

// Values reads those of the named attributes that a bean has, or all if none is named.
func (v *View) Values(b Bean, names []string) map[string]any {
	values := object{}
	for i := range b.Class.Attributes {
		a := &b.Class.Attributes[i]
		if (len(names) == 0 || slices.Contains(names, a.Name)) && v.Spend(1) {
			values[a.Name] = a.get(b.state)
			if list, ok := values[a.Name].([]ObjectName); ok {
				v.Spend(len(list))
			}
		}
	}
	return values
}

// Set sets an attribute, and returns its old value.
func (v *View) Set(b Bean, name string, given any) (old any, err error) {
	a, err := b.Class.Attribute(name)
	if err != nil {
		return nil, err
	}
	if a.set == nil {
		return nil, NoAttribute("Can't write attribute: %s (Hopwire can only set the limits of memory"+
			" and stores; other settings belong in activemq.xml)", a.Name)
	}
	value, err := Parameter{a.Name, a.JavaType}.convert(given)
	if err != nil {
		return nil, err
	}
	old = a.get(b.state)
	defer v.forget()
	return old, a.set(b.state, value.(int64))
}

// Invoke runs an operation. The signature is its name, or NAME(TYPE,TYPE).
func (v *View) Invoke(b Bean, signature string, given []any) (any, error) {
	o, err := b.Class.Operation(signature, len(given))
	if err != nil {
		return nil, err
	}
	a := arguments{}
	for i, p := range o.Parameters {
		if a[p.Name], err = p.convert(given[i]); err != nil {
			return nil, err
		}
	}
	defer v.forget()
	return o.run(b.state, a)
}
