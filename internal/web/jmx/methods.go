package jmx

import (
	"maps"
	"slices"
	"strings"
	"sync"

	"hopwire/internal/java/rmi"
	"hopwire/internal/java/serial"
	"hopwire/internal/manage"
	"hopwire/internal/web/mbean"
)

// More types in the descriptors of methods.
const (
	aName      = "Ljavax/management/ObjectName;"
	marshalled = "Ljava/rmi/MarshalledObject;"
	aSubject   = "Ljavax/security/auth/Subject;"
	anInstance = "Ljavax/management/ObjectInstance;"
	aList      = "Ljavax/management/AttributeList;"
	anInteger  = "Ljava/lang/Integer;"
	aSet       = "Ljava/util/Set;"
)

// sessionMethods are those of javax.management.remote.rmi.RMIConnection.
var sessionMethods = sync.OnceValue(func() map[int64]*method {
	type run = func(*call) (serial.Value, error)
	// Most methods end with a Subject, in whose name the client wants to act.
	own := func(name, parameters, result string, f run) method {
		return method{name: name, descriptor: "(" + parameters + aSubject + ")" + result,
			run: withoutDelegation(f)}
	}
	query := func(name, parameters, result string, f run) method {
		m := own(name, parameters, result, f)
		m.usesBeans = true
		return m
	}
	onBean := func(name, parameters, result string, f func(*call, mbean.Bean) (serial.Value, error),
	) method {
		return query(name, aName+parameters, result, func(c *call) (serial.Value, error) {
			b, err := c.findBean(c.args[0])
			if err != nil {
				return nil, err
			}
			return f(c, b)
		})
	}
	calling := func(m method) method {
		m.callsBean = true
		return m
	}
	const constructor = marshalled + "[" + aString
	return byHash([]method{
		{name: "getConnectionId", descriptor: "()" + aString,
			run: func(c *call) (serial.Value, error) { return c.session.name, nil }},
		{name: "close", descriptor: "()V", run: func(c *call) (serial.Value, error) {
			c.server.sessions.end(c.session)
			return rmi.Void{}, nil
		}},
		own("getDefaultDomain", "", aString,
			func(*call) (serial.Value, error) { return defaultDomain, nil }),
		query("getDomains", "", "["+aString, getDomains),
		query("getMBeanCount", "", anInteger,
			func(c *call) (serial.Value, error) { return int32(len(c.view.Find(allNames()))), nil }),
		query("queryNames", aName+marshalled, aSet,
			func(c *call) (serial.Value, error) { return c.query(nameOfBean) }),
		query("queryMBeans", aName+marshalled, aSet,
			func(c *call) (serial.Value, error) { return c.query(instanceOf) }),
		query("isRegistered", aName, "Z", func(c *call) (serial.Value, error) {
			_, err := c.findBean(c.args[0])
			return rmi.Boolean(err == nil), nil
		}),
		onBean("getObjectInstance", "", anInstance,
			func(_ *call, b mbean.Bean) (serial.Value, error) { return instanceOf(b), nil }),
		onBean("getMBeanInfo", "", "Ljavax/management/MBeanInfo;",
			func(_ *call, b mbean.Bean) (serial.Value, error) { return infoOf(b), nil }),
		onBean("isInstanceOf", aString, "Z", func(c *call, b mbean.Bean) (serial.Value, error) {
			return rmi.Boolean(b.Class.Implements(c.text(1))), nil
		}),
		calling(onBean("getAttribute", aString, anObject, getAttribute)),
		onBean("getAttributes", "["+aString, aList, getAttributes),
		calling(onBean("setAttribute", marshalled, "V", setAttribute)),
		onBean("setAttributes", marshalled, aList, setAttributes),
		calling(onBean("invoke", aString+marshalled+"["+aString, anObject, invoke)),

		{name: "addNotificationListeners", run: withoutDelegation(addListeners), usesBeans: true,
			descriptor: "([" + aName + "[" + marshalled + "[" + aSubject + ")[" + anInteger},
		own("removeNotificationListeners", aName+"["+anInteger, "V", removeListeners),
		{name: "fetchNotifications", run: fetchNotifications,
			descriptor: "(JIJ)Ljavax/management/remote/NotificationResult;"},

		own("createMBean", aString+aName, anInstance, refuseRegistration),
		own("createMBean", aString+aName+aName, anInstance, refuseRegistration),
		own("createMBean", aString+aName+constructor, anInstance, refuseRegistration),
		own("createMBean", aString+aName+aName+constructor, anInstance, refuseRegistration),
		own("unregisterMBean", aName, "V", refuseRegistration),
		own("addNotificationListener", aName+aName+marshalled+marshalled, "V", refuseListener),
		own("removeNotificationListener", aName+aName, "V", refuseListener),
		own("removeNotificationListener", aName+aName+marshalled+marshalled, "V", refuseListener),
	})
})

// withoutDelegation refuses a call whose last argument has a Subject.
func withoutDelegation(run func(*call) (serial.Value, error)) func(*call) (serial.Value, error) {
	return func(c *call) (serial.Value, error) {
		subjects, isList := serial.Elements(c.args[len(c.args)-1])
		if !isList || slices.ContainsFunc(subjects, func(s serial.Value) bool { return s != nil }) {
			return nil, throw(securityException, "Hopwire does not support subject delegation")
		}
		return run(c)
	}
}

func refuseRegistration(*call) (serial.Value, error) {
	return nil, throw(securityException, "MBeans cannot be created or unregistered in Hopwire")
}

func refuseListener(*call) (serial.Value, error) {
	return nil, throw(unsupportedOperation, "an MBean cannot be a listener in Hopwire")
}

// defaultDomain is that of a JVM. It has no MBeans.
const defaultDomain = "DefaultDomain"

var allNames = sync.OnceValue(func() mbean.ObjectName {
	all, _ := mbean.ParseName("*:*") // it is valid
	return all
})

// parseName converts an ObjectName.
func parseName(v serial.Value) (mbean.ObjectName, error) {
	if o, isObject := v.(*serial.Object); isObject && len(o.Extra) == 1 {
		if text, isText := o.Extra[0].(string); isText {
			return mbean.ParseName(text)
		}
	}
	return mbean.ObjectName{}, throw(illegalArgument, "the call needs an ObjectName")
}

func (c *call) findBean(v serial.Value) (mbean.Bean, error) {
	name, err := parseName(v)
	if err != nil {
		return mbean.Bean{}, err
	}
	return c.view.FindOne(name)
}

func getDomains(c *call) (serial.Value, error) {
	found := map[string]bool{}
	for _, b := range c.view.Find(allNames()) {
		found[b.Name.Domain()] = true
	}
	domains := serial.ArrayOf("java.lang.String")
	for _, domain := range slices.Sorted(maps.Keys(found)) {
		domains.Elements = append(domains.Elements, domain)
	}
	return domains, nil
}

// query returns the set of the MBeans that match a pattern and a QueryExp. Both may be null.
func (c *call) query(convert func(mbean.Bean) serial.Value) (_ serial.Value, err error) {
	pattern := allNames()
	if c.args[0] != nil {
		if pattern, err = parseName(c.args[0]); err != nil {
			return nil, err
		}
	}
	expression, err := unmarshal(c.args[1])
	if err != nil {
		return nil, err
	}
	selects, err := compileQuery(c.view, expression)
	if err != nil {
		return nil, err
	}
	var found []serial.Value
	for _, b := range c.view.Find(pattern) {
		if selects(b) {
			found = append(found, convert(b))
		}
	}
	return serial.Set(found...), nil
}

func getAttribute(c *call, b mbean.Bean) (serial.Value, error) {
	name := c.text(1)
	if _, err := b.Class.Attribute(name); err != nil {
		return nil, err
	}
	return toJava(c.view.Values(b, []string{name})[name]), nil
}

// getAttributes leaves out unknown names, as JMX specifies. activemq bstat relies on that.
func getAttributes(c *call, b mbean.Bean) (serial.Value, error) {
	elements, _ := serial.Elements(c.args[1])
	if len(elements) == 0 { // for Values, no names would mean all
		return serial.List(attributeList), nil
	}
	names := make([]string, len(elements))
	for i, element := range elements {
		names[i], _ = element.(string)
	}
	var list []serial.Value
	values := c.view.Values(b, names)
	for _, name := range names {
		if value, has := values[name]; has {
			list = append(list, serial.New(attribute, name, toJava(value)))
			delete(values, name) // repeating a name must not multiply a long list
		}
	}
	return serial.List(attributeList, list...), nil
}

func (c *call) set(b mbean.Bean, v serial.Value) error {
	if err := manage.MayChange(c.ctx); err != nil {
		return err
	}
	a, isObject := v.(*serial.Object)
	if !isObject {
		return throw(illegalArgument, "the call needs an Attribute")
	}
	name, _ := a.Field("name").(string)
	_, err := c.view.Set(b, name, a.Field("value"))
	return err
}

func setAttribute(c *call, b mbean.Bean) (serial.Value, error) {
	a, err := unmarshal(c.args[1])
	if err != nil {
		return nil, err
	}
	return rmi.Void{}, c.set(b, a)
}

// setAttributes ends at the first failure. A JVM would only leave that attribute out of the result,
// which few callers check.
func setAttributes(c *call, b mbean.Bean) (serial.Value, error) {
	given, err := unmarshalList(c.args[1])
	if err != nil {
		return nil, err
	}
	var done []serial.Value
	for _, v := range given {
		if err := c.set(b, v); err != nil {
			return nil, throw(illegalArgument, "%d attributes were set, and the next was not: %v",
				len(done), err)
		}
		// The answer has only values of our own making, and no class that the client has described.
		name, _ := v.(*serial.Object).Field("name").(string)
		limit, _ := v.(*serial.Object).Field("value").(int64)
		done = append(done, serial.New(attribute, name, limit))
	}
	return serial.List(attributeList, done...), nil
}

func unmarshalList(v serial.Value) ([]serial.Value, error) {
	list, err := unmarshal(v)
	if err != nil {
		return nil, err
	}
	elements, isList := serial.Elements(list)
	if !isList {
		return nil, throw(illegalArgument, "the call needs an array or a list")
	}
	return elements, nil
}

func invoke(c *call, b mbean.Bean) (serial.Value, error) {
	if c.session.NoOperations {
		return nil, throw(securityException, "Access denied: the access file makes this user readonly,"+
			" which allows no operation")
	}
	given, err := unmarshalList(c.args[2])
	if err != nil {
		return nil, err
	}
	arguments := make([]any, len(given))
	for i, v := range given {
		if arguments[i], err = fromJava(v); err != nil {
			return nil, err
		}
	}
	elements, _ := serial.Elements(c.args[3])
	if len(elements) > maxParameters {
		return nil, throw(illegalArgument, "no operation has more than %d parameters", maxParameters)
	}
	types := make([]string, len(elements))
	for i, element := range elements {
		types[i], _ = element.(string)
	}
	result, err := c.view.Invoke(b, c.text(1)+"("+strings.Join(types, ",")+")", arguments)
	if err != nil {
		return nil, err
	}
	return toJava(result), nil
}

// maxParameters limits the signature of an operation.
const maxParameters = 10
