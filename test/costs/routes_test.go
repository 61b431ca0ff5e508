package costs

import (
	"slices"
	"strings"
)

// A route's text is its path below /api/v1, followed by the body if it is a POST. The rows also
// stand for the routes of the same names below /all.
var routes = []row{
	{growth: flat, text: "/overview"},
	{growth: flat, text: "/session"},
	{growth: flat, text: "/reasons"},
	{growth: flat, text: "/events/slave"},
	{growth: flat, text: "/users"},
	{growth: linear, text: "/events"},
	{growth: flat, text: "/peers"},
	{growth: flat, text: "/roster"},
	{growth: flat, text: "/all/brokers"},
	{growth: flat, text: "/trace?messageId=$id"},
	{growth: linear, text: "/history"},
	{growth: surveyed, text: "/network"},
	{growth: surveyed, text: "/attention"},
	{growth: surveyed, text: "/stream"},
	{growth: linear, text: "/explain?destination=busy"},
	{growth: linear, text: "/locate?destination=busy"},
	{growth: flat, text: "/backlog?queue=busy"},

	{growth: linear, text: "/destinations"},
	{growth: linear, text: "/destinations?limit=0&sort=size"},
	{growth: linear, text: "/destinations/keys"},
	{growth: flat, text: "/destination?name=busy"},
	{growth: flat, text: "/destination/settings?name=tenant1.1"},
	{growth: flat, text: "/permissions"},
	{growth: flat, text: `/destinations/describe {"names":["queue://busy"]}`},
	{growth: linear, text: "/connections"},
	{growth: linear, text: "/consumers"},
	{growth: linear, text: "/producers"},
	{growth: linear, text: "/durables"},
	{growth: flat, text: "/durables/use?clientId=reader1&name=kept"},
	{growth: linear, text: `/durables/compare {"clientId":"reader1","name":"kept",` +
		`"cutoff":"$cutoff"}`},
	{growth: linear, text: "/all/namesakes"},
	{growth: linear, text: "/jobs"},

	{growth: flat, text: "/messages?queue=backlog"},
	{growth: flat, text: "/messages?queue=backlog&limit=1&id=$id"},
	{growth: scanning, text: "/messages?queue=backlog&selector=k%3D%27$key%27"},
	{growth: flat, text: "/messages/durable?clientId=reader1&name=kept"},
	{growth: flat, text: "/messages/retained?topic=topic://news"},
	{growth: flat, text: "/messages/scheduled?id=$job"},
	{growth: scanning, text: "/messages/search?queue=backlog&grep=nowhere"},
	{growth: linear, text: "/messages/export?queue=$batch"},
	{growth: flat, text: "/messages/watch?destination=busy"},

	{growth: flat, text: `/messages/send {"destination":"busy","text":"m"}`},
	{growth: flat, text: `/messages/send-file {"destination":"busy",` +
		`"file":"{\"headers\":{},\"properties\":{},\"text\":\"m\"}"}`},
	{growth: flat, text: `/messages/apply {"action":"delete","queue":"backlog","ids":["$id"],` +
		`"limit":1}`},
	{growth: linear, text: `/messages/apply {"action":"move","queue":"$batch","to":"target"}`},
	{growth: flat, text: `/destinations/create {"name":"$new"}`},
	{growth: flat, text: `/destinations/delete {"name":"$queue"}`},
	{growth: linear, text: `/destinations/purge {"name":"$batch"}`},
	{growth: flat, text: `/destinations/pause {"name":"busy"}`,
		undo: `/destinations/resume {"name":"busy"}`},
	{growth: flat, text: `/destinations/resume {"name":"busy"}`},
	{growth: flat, text: `/connections/close {"id":"$client"}`},
	{growth: flat, text: `/durables/delete {"clientId":"$away","name":"kept"}`},
	{growth: flat, text: `/all/durables/delete {"clientId":"$away","name":"kept",` +
		`"brokers":["a"]}`},
	{growth: flat, text: `/jobs/delete {"id":"$job"}`},
	{growth: flat, text: `/transactions/decide {"id":"$xid","commit":true}`},
	{growth: flat, text: `/tracing {"oneIn":0}`},
	{growth: flat, text: `/connectors/start {"name":"out"}`},
	{growth: linear, text: `/connectors/stop {"name":"out"}`,
		undo: `/connectors/start {"name":"out"}`},
}

var excusedRoutes = map[string]string{"/members/change": needsGroup,
	"/members/transfer": needsGroup, "/peers/retire": needsLoss}

// pages are what monitoring tools read outside the API.
var pages = []string{"/metrics", "/admin/xml/queues.jsp", "/admin/xml/topics.jsp",
	"/admin/xml/subscribers.jsp"}

func routeRequests(s *site) (all []request) {
	var document struct{ Paths map[string]struct{} }
	s.decode(s.do("GET /api/v1/openapi.json", ""), &document)
	var names, rows []string
	for path := range document.Paths {
		names = append(names, path)
	}
	for _, r := range routes {
		path := r.text[:strings.IndexAny(r.text+" ", "? ")]
		rows = append(rows, path)
		all = append(all, requestOf(r, (*site).route))
		isItsRow := func(other row) bool { return strings.HasPrefix(other.text, "/all"+path+" ") }
		if slices.Contains(names, "/all"+path) && !slices.ContainsFunc(routes, isItsRow) {
			rows = append(rows, "/all"+path)
			r.text = "/all" + r.text
			all = append(all, requestOf(r, (*site).route))
		}
	}
	checkTable(s, names, rows, excusedRoutes)
	for _, path := range pages {
		all = append(all, requestOf(row{growth: linear, text: "GET " + path},
			func(s *site, line string) { s.do(line, "") }))
	}
	return all
}

func (s *site) route(text string) {
	method := "GET"
	path, body, isChange := strings.Cut(text, " ")
	if isChange {
		method = "POST"
	}
	s.do(method+" /api/v1"+path, body)
}
