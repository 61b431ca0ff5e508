package classic

import (
	"bytes"
	"context"
	"encoding/xml"
	"fmt"
	"net/http"
	"strings"

	"hopwire/internal/domain/message"
	"hopwire/internal/manage/operate"
)

// The pages keep ActiveMQ's line breaks, because scripts read them with grep and awk too. For the
// same reason a topic's name keeps the space that ActiveMQ writes after it.
const (
	destinationStats = `  <stats size="%d"
         consumerCount="%d"
         enqueueCount="%d"
         dequeueCount="%d"/>
`
	queueXML      = "\n<queue name=\"%s\">\n\n" + destinationStats + "\n</queue>\n"
	topicXML      = "\n<topic name=\"%s \">\n\n" + destinationStats + "\n</topic>\n"
	subscriberXML = `
<subscriber clientId="%s"
            subscriptionName="%s"
            connectionId="%s"
            destinationName="%s"
            selector="%s"
            active="%s" >
  <stats pendingQueueSize="%d"
         dispatchedQueueSize="%d"
         dispatchedCounter="%d"
         enqueueCounter="%d"
         dequeueCounter="%d" />

</subscriber>
`
)

func serveXML(w http.ResponseWriter, r *http.Request, ops operate.Operations) (err error) {
	var page bytes.Buffer
	root, isPage := strings.CutSuffix(strings.TrimPrefix(r.URL.Path, XMLPrefix+"/"), ".jsp")
	page.WriteString("<" + root + ">\n")
	switch {
	case isPage && root == "queues":
		err = writeDestinations(r.Context(), &page, ops, operate.Queue, queueXML)
	case isPage && root == "topics":
		err = writeDestinations(r.Context(), &page, ops, operate.Topic, topicXML)
	case isPage && root == "subscribers":
		err = writeSubscribers(r.Context(), &page, ops)
	default:
		err = message.Errorf(message.NotFound, "%s has queues.jsp, topics.jsp and subscribers.jsp",
			XMLPrefix)
	}
	if err != nil {
		return err
	}
	page.WriteString("\n</" + root + ">\n")
	w.Header().Set("Content-Type", "text/xml; charset=utf-8")
	_, _ = page.WriteTo(w) // the client may have gone
	return nil
}

func writeDestinations(ctx context.Context, page *bytes.Buffer, ops operate.Operations,
	kind operate.Kind, format string) error {
	list, err := ops.Destinations(ctx, operate.DestinationQuery{Kinds: []operate.Kind{kind},
		Advisories: true})
	if err != nil {
		return err
	}
	for i := range list.Items {
		d := &list.Items[i]
		fmt.Fprintf(page, format, escape(d.PhysicalName), d.Size, d.Subscriptions, d.Enqueued,
			d.Dequeued)
	}
	return nil
}

func writeSubscribers(ctx context.Context, page *bytes.Buffer, ops operate.Operations) error {
	durables, err := ops.Durables(ctx)
	if err != nil {
		return err
	}
	clients, err := ops.Clients(ctx)
	if err != nil {
		return err
	}
	connections, dispatched := map[string]string{}, map[[2]string]int64{}
	for _, c := range clients.Connections {
		connections[c.ClientID] = c.ID
	}
	for _, c := range clients.Consumers {
		dispatched[[2]string{c.ClientID, c.Subscription}] = c.Dispatched
	}
	for i := range durables {
		s, connection, active := &durables[i], "NOTSET", "no"
		if s.Consumer != "" {
			connection, active = connections[s.ClientID], "yes"
		}
		fmt.Fprintf(page, subscriberXML, escape(s.ClientID), escape(s.Name), escape(connection),
			escape(strings.ReplaceAll(s.Destination, "topic://", "")), escape(s.Selector), active,
			s.Size-int64(s.InFlight), s.InFlight, dispatched[[2]string{s.ClientID, s.Name}], s.Enqueued,
			s.Dequeued)
	}
	return nil
}

func escape(text string) string {
	var out strings.Builder
	_ = xml.EscapeText(&out, []byte(text)) // a Builder does not fail
	return out.String()
}
