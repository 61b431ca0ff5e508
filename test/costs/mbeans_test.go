package costs

import (
	"cmp"
	"encoding/json"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"hopwire/test/kit/must"
	"hopwire/test/kit/wait"
)

const (
	brokerBean = "org.apache.activemq:type=Broker,brokerName=a"
	queueBean  = brokerBean + ",destinationType=Queue,destinationName="
	topicBean  = brokerBean + ",destinationType=Topic,destinationName="
	clientBean = brokerBean + ",connector=clientConnectors,connectorName=openwire," +
		"connectionViewType=clientId,connectionName="
	connectorBean = brokerBean + ",connector=networkConnectors,networkConnectorName=out"
	spareBean     = brokerBean + ",connector=clientConnectors,connectorName=spare"
)

// beans has the name or the pattern of one MBean of each class.
var beans = map[string]string{
	"BrokerView":                      brokerBean,
	"QueueView":                       queueBean + "busy",
	"TopicView":                       topicBean + "prices",
	"SubscriptionView":                queueBean + "busy,endpoint=Consumer,*",
	"TopicSubscriptionView":           topicBean + "prices,endpoint=Consumer,*",
	"DurableSubscriptionView":         topicBean + "news,endpoint=Consumer,clientId=reader1,*",
	"InactiveDurableSubscriptionView": topicBean + "news,endpoint=Consumer,clientId=away1,*",
	"ProducerView":                    topicBean + "news,endpoint=Producer,clientId=reader1,*",
	"ConnectorView":                   spareBean,
	"ConnectionView":                  clientBean + "reader1",
	"NetworkConnectorView":            connectorBean,
	"NetworkBridgeView":               connectorBean + ",networkBridge=*",
	"HealthView":                      brokerBean + ",service=Health",
	"JobSchedulerView":                brokerBean + ",service=JobScheduler,name=JMS",
	"RecoveredXATransactionView":      brokerBean + ",transactionType=RecoveredXaTransaction,*",
}

// compared are the classes whose MBeans have the same names on ActiveMQ, and whose arguments do not
// come from Hopwire's API.
var compared = []string{"BrokerView", "QueueView", "TopicView", "SubscriptionView", "HealthView"}

// arguments has a value for each name of a parameter.
var arguments = map[string]string{
	"messageId": "$id", "destinationName": "target", "selector": "k = '$key'", "max": "1",
	"body": "m", "headers": "{}", "user": "", "password": "", "properties": "body=m",
	"delimiter": ",", "name": "$new", "page": "1", "pageSize": "100", "type": "tcp",
	"filter":   `{"name":"","filter":"","sortColumn":"name","sortOrder":"asc"}`,
	"clientId": "$new", "subscriberName": "kept", "topicName": "news", "connectorName": "absent",
	"jobId": "$job", "includeDestinationName": "true",
	"start": "2001-01-01 00:00:00", "finish": "2001-01-02 00:00:00",
}

// member says how an operation or an attribute differs from the default: it is flat, runs on the
// MBean of its class in beans, and takes its arguments from arguments.
type member struct {
	growth     growth
	bean       string
	arguments  map[string]string
	undo       func(*site)
	isOnlyOurs bool   // ActiveMQ refuses these arguments
	excuse     string // why it is not measured
}

var (
	onBacklog       = member{bean: queueBean + "backlog"}
	searchesBacklog = member{bean: queueBean + "backlog", growth: scanning}
	readsAll        = member{growth: linear}
	isRefused       = member{excuse: "the broker refuses it"}
)

// members are found by CLASS.NAME/NUMBER OF PARAMETERS, by CLASS.NAME, or by CLASS.
var members = map[string]member{
	"BrokerView.browseQueue":              {arguments: map[string]string{"name": "backlog"}},
	"BrokerView.removeQueue":              {arguments: map[string]string{"name": "$queue"}},
	"BrokerView.removeTopic":              {arguments: map[string]string{"name": "$topic"}},
	"BrokerView.destroyDurableSubscriber": {arguments: map[string]string{"clientId": "$away"}},
	"BrokerView.queryQueues":              readsAll,
	"BrokerView.queryTopics":              readsAll,
	"BrokerView.resetStatistics":          readsAll,
	"BrokerView.removeNetworkConnector":   {isOnlyOurs: true},
	"BrokerView.addConnector":             isRefused,
	"BrokerView.addNetworkConnector":      isRefused,

	"QueueView.browse/1":               searchesBacklog,
	"QueueView.browseAsTable/1":        searchesBacklog,
	"QueueView.getMessage":             onBacklog,
	"QueueView.removeMessage":          onBacklog,
	"QueueView.moveMessageTo":          onBacklog,
	"QueueView.copyMessageTo":          onBacklog,
	"QueueView.removeMatchingMessages": searchesBacklog,
	"QueueView.moveMatchingMessagesTo": searchesBacklog,
	"QueueView.copyMatchingMessagesTo": searchesBacklog,
	"QueueView.purge/0":                {growth: linear, bean: queueBean + "$batch"},
	"QueueView.purge/1":                {bean: queueBean + "$batch"},
	"QueueView.retryMessages":          {growth: linear, bean: queueBean + "$letters"},
	"QueueView.retryMessage": {bean: queueBean + "DLQ.late.first",
		arguments: map[string]string{"messageId": "$letter"}},
	"QueueView.pause": {undo: func(s *site) { s.invoke(queueBean+"busy", "resume") }},

	"DurableSubscriptionView.destroy": {excuse: "it is refused while the subscriber is connected"},
	"InactiveDurableSubscriptionView.destroy": {
		bean: topicBean + "news,endpoint=Consumer,clientId=$away,*"},
	"ConnectionView.stop":           {bean: clientBean + "$client"},
	"ConnectorView.ConnectionCount": readsAll,
	"ConnectorView.connectionCount": readsAll,
	"ConnectorView.stop":            {undo: func(s *site) { s.invoke(spareBean, "start") }},
	"NetworkConnectorView.stop": {growth: linear,
		undo: func(s *site) { s.invoke(connectorBean, "start") }},
	"HealthView":       readsAll,
	"JobSchedulerView": readsAll,
	"JobSchedulerView.removeAllJobs/0": {growth: linear,
		undo: func(s *site) { s.addJobs(s.size.others()) }},
	"JobSchedulerView.removeJob":                   {},
	"JobSchedulerView.ScheduledMessageCount":       {},
	"RecoveredXATransactionView.heuristicCommit":   {undo: func(s *site) { s.addPreparedBranch() }},
	"RecoveredXATransactionView.heuristicRollback": {undo: func(s *site) { s.addPreparedBranch() }},
}

// beanInfo is Jolokia's description of an MBean.
type beanInfo struct {
	Class string
	Attr  map[string]struct{ Type string }
	Op    map[string]overloads
}

type overload struct{ Args []struct{ Name, Type string } }

type overloads []overload

// UnmarshalJSON also accepts one overload that is not in a list.
func (o *overloads) UnmarshalJSON(text []byte) error {
	if text[0] != '[' {
		text = slices.Concat([]byte("["), text, []byte("]"))
	}
	return json.Unmarshal(text, (*[]overload)(o))
}

func beanRequests(s *site) (all []request) {
	var list map[string]beanInfo
	s.decode(s.jolokia(jolokiaRequest{Type: "list", Path: "org.apache.activemq"}), &list)
	classes := map[string]beanInfo{}
	for _, info := range list {
		classes[info.Class[strings.LastIndex(info.Class, ".")+1:]] = info
	}
	names := slices.Sorted(maps.Keys(classes))
	checkTable(s, names, slices.Collect(maps.Keys(beans)), nil)
	for _, class := range names {
		info := classes[class]
		for _, name := range slices.Sorted(maps.Keys(info.Attr)) {
			all = append(all, attributeRequest(class, name, info.Attr[name].Type))
		}
		for _, name := range slices.Sorted(maps.Keys(info.Op)) {
			for _, o := range info.Op[name] {
				if m := memberOf(class, name, len(o.Args)); m.excuse == "" {
					all = append(all, operationRequest(class, name, o, &m))
				}
			}
		}
	}
	return all
}

func memberOf(class, name string, parameters int) member {
	for _, key := range []string{class + "." + name + "/" + strconv.Itoa(parameters),
		class + "." + name, class} {
		if m, isListed := members[key]; isListed {
			return m
		}
	}
	return member{}
}

func attributeRequest(class, name, javaType string) request {
	g := memberOf(class, name, 0).growth
	if strings.HasPrefix(javaType, "[") { // a list of MBeans
		g = linear
	}
	return request{name: class + "." + name, growth: g, inActiveMQ: slices.Contains(compared, class),
		prepare: func(s *site) (run, undo func()) {
			r := jolokiaRequest{Type: "read", MBean: s.findBean(beans[class]), Attribute: name}
			return func() { s.jolokia(r) }, func() {}
		}}
}

func operationRequest(class, name string, o overload, m *member) request {
	var names, types []string
	for _, parameter := range o.Args {
		names = append(names, parameter.Name)
		types = append(types, parameter.Type)
	}
	prepare := func(s *site) (run, undo func()) {
		r := jolokiaRequest{Type: "exec", MBean: s.findBean(cmp.Or(m.bean, beans[class])),
			Operation: name + "(" + strings.Join(types, ",") + ")"}
		for _, parameter := range names {
			value, isKnown := arguments[parameter]
			if !isKnown {
				s.t.Fatalf("arguments has no value for %s of %s.%s", parameter, class, name)
			}
			r.Arguments = append(r.Arguments, s.expand(cmp.Or(m.arguments[parameter], value)))
		}
		return func() { s.jolokia(r) }, func() {
			if m.undo != nil {
				m.undo(s)
			}
		}
	}
	return request{name: class + "." + name + "(" + strings.Join(names, ", ") + ")",
		growth: m.growth, prepare: prepare, inActiveMQ: slices.Contains(compared, class) && !m.isOnlyOurs}
}

// findBean returns the name of the first MBean that matches a pattern with placeholders.
func (s *site) findBean(pattern string) string {
	pattern = s.expand(pattern)
	if !strings.Contains(pattern, "*") {
		return pattern
	}
	var names []string
	wait.For(s.t, wait.Timeout, pattern, func() (string, bool) {
		s.decode(s.jolokia(jolokiaRequest{Type: "search", MBean: pattern}), &names)
		return "no MBean", len(names) > 0
	})
	return slices.Min(names)
}

type jolokiaRequest struct {
	Type      string   `json:"type"`
	Path      string   `json:"path,omitempty"`
	MBean     string   `json:"mbean,omitempty"`
	Attribute string   `json:"attribute,omitempty"`
	Operation string   `json:"operation,omitempty"`
	Arguments []string `json:"arguments,omitempty"`
}

type jolokiaReply struct {
	Status int
	Value  json.RawMessage
	Error  string
}

func (s *site) askJolokia(r jolokiaRequest) (reply jolokiaReply) {
	s.decode(s.do("POST /api/jolokia/", string(must.Get(json.Marshal(r))(s.t))), &reply)
	return reply
}

// jolokia returns the value of a request that must succeed.
func (s *site) jolokia(r jolokiaRequest) json.RawMessage {
	reply := s.askJolokia(r)
	if reply.Status != http.StatusOK {
		s.t.Errorf("%+v: status %d: %.300s", r, reply.Status, reply.Error)
	}
	return reply.Value
}

func (s *site) invoke(bean, operation string) {
	s.jolokia(jolokiaRequest{Type: "exec", MBean: bean, Operation: operation})
}
