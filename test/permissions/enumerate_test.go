package permissions

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"hopwire/client"
	"hopwire/internal/base/rungroup"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
)

// The secrets of the team blue. Only a query for a trace has a whole one.
const (
	secret       = "PLANTED-secret"
	secretNumber = "86400977" // for the properties that must be numbers
)

// leak matches a secret, a count of what a selector or a text has matched, and a step of a trace.
var leak = regexp.MustCompile(`(?i)` + secret + `|` + secretNumber + `|"step":|` +
	`"(matched|done|dropped)":[1-9]`)

// planted has the names by which requests can ask for the secrets of one broker.
type planted struct {
	messageID, deadLetterID, job, temp string
	targets                            []string // in place of the destinations that plant fills
}

// plant puts the secrets into every kind of place. traffic sends more, for watches and streams.
func plant(n *node, clientID string) (p planted, traffic func()) {
	t, ctx := n.t, n.t.Context()
	a := n.connect(clientID)
	a.consume("blue."+clientID, secret)
	// The selector compares a number with a string, and the explanation of that quotes the string.
	must.Get(a.session.Consumer(ctx, client.Queue("blue.orders"),
		client.WithSelector("amount > 5")))(t)
	p.messageID = a.send("blue.orders", message(secret, "amount", secretNumber)).ID
	p.deadLetterID = a.fail("blue."+clientID, secret).ID
	// A consumer that holds a message owns its group.
	holder := must.Get(a.session.Consumer(ctx, client.Queue("blue.held."+clientID)))(t)
	a.send("blue.held."+clientID, message(secret))
	must.Get(holder.Receive(ctx))(t)
	durable := must.Get(a.session.Consumer(ctx, client.Topic("blue.>"), client.WithDurable("s")))(t)
	must.OK(t, durable.Close())
	a.send("topic://blue.news", message(secret, "ActiveMQ.Retain", true))
	a.send("blue.orders", message(secret, "AMQ_SCHEDULED_DELAY", secretNumber))
	p.temp = client.FormatDestination(must.Get(a.conn.TempQueue(ctx))(t))
	a.send(p.temp, message(secret))
	refused := message(secret, "AMQ_SCHEDULED_CRON", secret)
	if a.producer.Send(ctx, refused, client.To(client.Queue("blue.orders"))) == nil {
		t.Fatal("an invalid cron entry was accepted")
	}
	n.expect("root", "/api/v1/destinations/create", `{"name":"red.orders"}`, http.StatusOK, "")
	jobs := n.await("root", "/api/v1/jobs", `"id":`)
	p.job = regexp.MustCompile(`"id":"([^"]*)"`).FindStringSubmatch(jobs)[1]
	return p, func() {
		// It fails only when the test ends.
		_ = a.producer.Send(ctx, message(secret), client.To(client.Topic("blue.live")),
			client.NonPersistent(), client.TTL(time.Second))
	}
}

// arguments returns sets of values for the parameters of all interfaces, by their names. A route or
// an operation that needs another parameter fails the test.
func (p planted) arguments() (all []map[string]any) {
	targets := p.targets
	if targets == nil {
		targets = []string{"blue.orders", "ActiveMQ.DLQ", "blue.held.a", "topic://blue.news",
			"topic://>", "*.orders", "red.orders,blue.orders", p.temp, "s", "blue.a", ""}
	}
	for _, target := range targets {
		id := map[string]string{"ActiveMQ.DLQ": p.deadLetterID, "s": p.job, "*.orders": "a"}[target]
		if id == "" {
			id = p.messageID
		}
		plain := map[string]any{"queue": target, "destination": target, "name": target, "what": target,
			"topic": target, "topicName": "blue.news", "names": []string{"queue://" + target},
			"to": "red.orders", "destinationName": "red.orders", "action": "copy", "clientId": "a",
			"client": "a", "subscriberName": "s", "text": "x", "body": "x", "oneIn": 0, "commit": true,
			"file": `{"headers":{},"type":"text","body":"x"}`, "address": "127.0.0.1:1", "limit": 100,
			"paused": true, "rangeMs": 0, "maxSamples": 0, "jobId": p.job, "max": 9, "page": 1,
			"pageSize": 9, "filter": "", "selector": "", "user": "", "password": "", "delimiter": ",",
			"headers": map[string]string{}, "includeDestinationName": true, "connectorName": "c",
			"start": "2000-01-01 00:00:00", "finish": "2200-01-01 00:00:00", "exitCode": 0,
			"discoveryAddress": "tcp://127.0.0.1:0", "type": "Queue", "cutoff": "",
			"brokers": []string{"a"}}
		all = append(all, plain)
		for _, more := range []map[string]any{
			{"selector": "note LIKE 'PLANT%'", "action": "delete", "local": true, "remove": true},
			{"grep": "PLANT", "action": "move", "force": true},
			{"id": id, "message": id, "messageId": id, "action": "retry"},
			{"correlationId": secret, "consumed": true, "dryRun": true},
			{"anywhere": true, "origin": "queue://blue.a"}} {
			all = append(all, maps.Clone(plain))
			maps.Copy(all[len(all)-1], more)
		}
	}
	return all
}

// request is one call of a route or an operation. A POST has a body.
type request struct{ route, path, body string }

func jsonOf(t *testing.T, value any) string { return string(must.Get(json.Marshal(value))(t)) }

func queryOf(values map[string]any) string {
	query := url.Values{}
	for name, value := range values {
		if value != "" {
			query.Set(name, fmt.Sprint(value))
		}
	}
	return "?" + query.Encode()
}

// pick returns the values for some parameters, each of which may be required.
func pick(t *testing.T, route string, values map[string]any, isRequired map[string]bool,
) (picked map[string]any, isComplete bool) {
	picked = map[string]any{}
	for name, required := range isRequired {
		value, has := values[name]
		switch {
		case has:
			picked[name] = value
		case required && (name == "id" || name == "messageId"): // only some sets have an id
			return nil, false
		case required:
			t.Fatalf("%s needs the parameter %s; add it to arguments", route, name)
		}
	}
	return picked, true
}

// apiRequests reads the routes from the OpenAPI document.
func apiRequests(n *node, p planted) (all []request) {
	type reference struct {
		Schema struct {
			Ref string `json:"$ref"`
		}
	}
	var doc struct {
		Paths map[string]map[string]struct {
			Parameters []struct {
				Name     string
				Required bool
			}
			RequestBody struct{ Content map[string]reference }
		}
		Components struct {
			Schemas map[string]struct {
				Properties map[string]json.RawMessage
				Required   []string
			}
		}
	}
	text := n.expect("root", "/api/v1/openapi.json", "", http.StatusOK, "")
	must.OK(n.t, json.Unmarshal([]byte(text), &doc))
	for path, methods := range doc.Paths {
		for method, operation := range methods {
			isRequired := map[string]bool{}
			for _, x := range operation.Parameters {
				isRequired[x.Name] = x.Required
			}
			body := doc.Components.Schemas[filepath.Base(
				operation.RequestBody.Content["application/json"].Schema.Ref)]
			for name := range body.Properties {
				isRequired[name] = slices.Contains(body.Required, name)
			}
			for _, values := range p.arguments() {
				picked, isComplete := pick(n.t, path, values, isRequired)
				for _, prefix := range []string{"", "/at/b"} {
					r := request{route: prefix + path, path: "/api/v1" + prefix + path + queryOf(picked)}
					if method == "post" {
						r.path, r.body = "/api/v1"+prefix+path, jsonOf(n.t, picked)
					}
					if isComplete && (prefix == "" || !strings.HasPrefix(path, "/all/")) {
						all = append(all, r)
					}
				}
			}
		}
	}
	return all
}

// commandRequests reads the routes of --url from the source, because a ServeMux does not list them.
func commandRequests(t *testing.T, p planted) (all []request) {
	pattern := regexp.MustCompile(`"(?:GET |POST )?(/[a-z][a-z/-]*)"`)
	for _, file := range must.Get(filepath.Glob("../../internal/manage/control/*.go"))(t) {
		source := string(must.Get(os.ReadFile(file))(t))
		for _, match := range pattern.FindAllStringSubmatch(source, -1) {
			for _, values := range p.arguments() {
				if !strings.HasSuffix(file, "_test.go") {
					r := request{route: "control" + match[1], path: "/api/control" + match[1] + queryOf(values)}
					all = append(all, r, request{r.route, r.path, jsonOf(t, values)})
				}
			}
		}
	}
	return all
}

// beanRequests reads every attribute and calls every operation of the broker's MBeans, except those
// of the team red and of advisory topics.
func beanRequests(n *node, p planted) (all []request) {
	type operation struct{ Args []struct{ Name, Type string } }
	var list struct {
		Value map[string]struct{ Op map[string]json.RawMessage }
	}
	text := n.expect("root", "/api/jolokia/list/org.apache.activemq", "", http.StatusOK, "")
	must.OK(n.t, json.Unmarshal([]byte(text), &list))
	add := func(route string, body map[string]any) {
		all = append(all, request{"MBean " + route, "/api/jolokia/", jsonOf(n.t, body)})
	}
	for keys, bean := range list.Value {
		if strings.Contains(keys, "=red.") || strings.Contains(keys, "Advisory") {
			continue
		}
		name := "org.apache.activemq:" + keys
		add("attributes", map[string]any{"type": "read", "mbean": name})
		add("MemoryLimit", map[string]any{"type": "write", "mbean": name, "attribute": "MemoryLimit",
			"value": 1234567})
		for op, described := range bean.Op {
			var overloads []operation
			if json.Unmarshal(described, &overloads) != nil {
				overloads = make([]operation, 1)
				must.OK(n.t, json.Unmarshal(described, &overloads[0]))
			}
			for _, o := range overloads {
				for _, values := range p.arguments() {
					values["properties"] = "body=x"
					types, arguments := []string{}, []any{}
					for _, x := range o.Args {
						picked, _ := pick(n.t, op, values, map[string]bool{x.Name: true})
						types, arguments = append(types, x.Type), append(arguments, picked[x.Name])
					}
					add(op, map[string]any{"type": "exec", "mbean": name, "arguments": arguments,
						"operation": op + "(" + strings.Join(types, ",") + ")"})
				}
			}
		}
	}
	return all
}

func otherRequests(p planted) (all []request) {
	for _, path := range []string{"/metrics", "/admin/xml/queues.jsp", "/admin/xml/topics.jsp",
		"/admin/xml/subscribers.jsp"} {
		all = append(all, request{route: path, path: path})
	}
	for _, values := range p.arguments() {
		path := "/api/message" + queryOf(map[string]any{"destination": values["queue"], "type": "queue",
			"readTimeout": 1})
		all = append(all, request{"/api/message", path, ""},
			request{"/api/message", path + "&body=x", "x"})
	}
	return all
}

func distinct(all []request) []request {
	slices.SortFunc(all, func(x, y request) int {
		return strings.Compare(x.path+" "+x.body, y.path+" "+y.body)
	})
	return slices.Compact(all)
}

// leaking returns, by route, an answer that reveals something of the team blue.
func leaking(n *node, user string, all []request) map[string]string {
	var mu sync.Mutex
	found, next := map[string]string{}, make(chan request, len(all))
	for _, r := range all {
		next <- r
	}
	close(next)
	workers := rungroup.New(n.t.Context())
	defer workers.Stop()
	for range 4 { // streams take their time
		workers.Go("requests", func(context.Context) error {
			for r := range next {
				status, answer := n.call(user, r.path, r.body)
				isEcho := status/100 == 3 // a redirection repeats the query
				if at := leak.FindStringIndex(answer); at != nil && !isEcho {
					mu.Lock()
					found[r.route] = r.path + " " + r.body + ": " +
						answer[max(0, at[0]-300):min(len(answer), at[1]+100)]
					mu.Unlock()
				}
			}
			return nil
		})
	}
	must.OK(n.t, workers.Wait())
	return found
}

// state describes all that a request could change of the team blue and of the broker.
func state(n *node, p planted) (text string) {
	const stable = `"(id|text|name|clientId|paused|oneIn|memoryLimitBytes|state)":("[^"]*"|\w+)`
	for _, path := range []string{"/messages?queue=blue.orders", "/messages?queue=ActiveMQ.DLQ",
		"/messages?queue=red.orders", "/destinations?kind=queue&search=blue.",
		"/messages?limit=1&queue=" + p.temp, // anybody may send a reply
		"/messages/retained?topic=topic://blue.news", "/durables?search=blue", "/jobs",
		"/connections?search=app", "/trace?messageId=none", "/destination?name=blue.orders"} {
		answer := n.expect("root", "/api/v1"+path, "", http.StatusOK, "")
		text += fmt.Sprintln(path, regexp.MustCompile(stable).FindAllString(answer, -1))
	}
	return text
}

func TestNoRouteAndNoOperationShowsOrChangesTheMessagesOfAnotherTeam(t *testing.T) {
	need.Slow(t)
	plugins := logins + authorization(teams) + `<loggingBrokerPlugin logProducerEvents="true"/>`
	b := start(t, keeping(t, configuration("b", plugins, "")), httpUsers)
	a := startBeside(t, b, plugins)
	ofB, trafficOfB := plant(b, "b")
	p, traffic := plant(a, "a")
	all := distinct(slices.Concat(apiRequests(a, p), apiRequests(a, ofB), commandRequests(t, p),
		beanRequests(a, p), otherRequests(p)))
	t.Logf("%d requests", len(all))

	// An administrator must find the secrets, or else the test could not fail.
	isQuery := func(r request) bool {
		return (r.body == "" && r.route != "/api/message") || slices.Contains([]string{"MBean browse",
			"MBean browseAsTable", "MBean getMessage", "MBean getAllJobs", "MBean attributes"}, r.route)
	}
	queries := slices.DeleteFunc(slices.Clone(all), func(r request) bool { return !isQuery(r) })
	senders := rungroup.New(t.Context())
	senders.Go("traffic", func(ctx context.Context) error {
		rungroup.Every(ctx, streamTime/6, func() { traffic(); trafficOfB() })
		return nil
	})
	defer senders.Wait()
	defer senders.Stop()
	found := leaking(a, "root", queries)
	for route := range strings.FieldsSeq(`/messages /messages/search /messages/export /messages/watch
		/messages/durable /messages/retained /messages/scheduled /jobs /events /stream /history /explain
		/locate /attention /trace /all/messages /all/messages/search /all/messages/export /all/jobs
		/at/b/messages /at/b/explain /at/b/events control/dead-letters control/jobs control/trace
		control/explain control/locate control/history control/attention MBean_browse
		MBean_browseAsTable MBean_getMessage MBean_getAllJobs MBean_attributes`) {
		if found[strings.ReplaceAll(route, "_", " ")] == "" {
			t.Errorf("not even an administrator finds a secret with %s", route)
		}
	}

	before := state(a, p) + state(b, ofB)
	for _, user := range []string{"ray", "mon"} {
		for route, answer := range leaking(a, user, all) {
			t.Errorf("%s finds a secret with %s: %s", user, route, answer)
		}
		if after := state(a, p) + state(b, ofB); after != before {
			t.Fatalf("%s has changed the brokers from\n%s\nto\n%s", user, before, after)
		}
	}
}
