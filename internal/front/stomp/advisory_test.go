package stomp

import (
	"strings"
	"testing"

	"hopwire/internal/domain/message"
	"hopwire/openwire/primitive"
)

func advisoryBody(data message.Command, transformation string) body {
	return bodyOf(&message.Message{Body: message.PlainBody, Type: "Advisory", Data: data,
		Destination: message.Destination{Kind: message.Topic, Name: "ActiveMQ.Advisory.X"}},
		transformation)
}

// The expected bodies have the form that ActiveMQ 6.3 sends.
func TestAnAdvisoryCarriesItsDataButNoPassword(t *testing.T) {
	queue := message.Destination{Kind: message.Queue, Name: "q"}
	consumer := message.ConsumerID{Connection: "c", Session: -1, Value: 1}
	properties, err := primitive.AppendMap(nil, primitive.Map{{Key: "k", Value: "v"}})
	if err != nil {
		t.Fatal(err)
	}
	const head = `":{"commandId":0,"responseRequired":false,`
	const destination = `"destination":{"@class":"ActiveMQQueue","string":"q","null":""}`
	for data, want := range map[message.Command]string{
		nil: `{"null":""}`,
		&message.ConnectionInfo{ID: "c", ClientID: `"x"`, UserName: "u", Password: "secret"}: `{"` +
			`ConnectionInfo` + head + `"connectionId":{"value":"c"},"clientId":"\"x\"","userName":"u",` +
			`"password":"","brokerMasterConnector":false,"manageable":false,"clientMaster":false,` +
			`"faultTolerant":false,"failoverReconnect":false}}`,
		&message.DestinationInfo{Connection: "c", Destination: queue, Op: 1}: `{"DestinationInfo` + head +
			`"connectionId":{"value":"c"},` + destination + `,"operationType":1,"timeout":0}}`,
		&message.ConsumerInfo{ID: consumer, Destination: queue}: `{"ConsumerInfo` + head +
			`"consumerId":{"connectionId":"c","sessionId":-1,"value":1},` + destination + `,"prefetchSize`,
		&message.ProducerInfo{BrokerPath: []message.BrokerID{"a", "b"}}: `"brokerPath":[{"BrokerId":` +
			`[{"value":"a"},{"value":"b"}]}],`,
		&message.RemoveInfo{Object: consumer, LastDelivered: -2}: `{"RemoveInfo` + head + `"objectId":{` +
			`"@class":"ConsumerId","connectionId":"c","sessionId":-1,"value":1},` +
			`"lastDeliveredSequenceId":-2}}`,
		&message.BrokerInfo{Name: "b", NetworkProperties: "password=secret"}: `"brokerName":"b"`,
		&message.Message{Body: message.TextBody, Properties: properties}: `"properties":[{"entry":` +
			`{"string":["k","v"]}}],`,
		&message.Message{Body: message.BytesBody, Content: []byte("hi")}: `"content":{"data":["aGk="],` +
			`"offset":0,"length":2}`,
	} {
		got := advisoryBody(data, "")
		if !strings.Contains(string(got.content), want) || got.transformation != jmsAdvisoryJSON {
			t.Errorf("got  %s\nwant %s", got.content, want)
		}
		if xml := advisoryBody(data, "jms-xml"); strings.Contains(string(got.content)+
			string(xml.content), "secret") || xml.transformation != jmsAdvisoryXML {
			t.Errorf("%s: %s", xml.transformation, xml.content)
		}
	}
	queue.Name = "a<b"
	const want = `<DestinationInfo>
  <commandId>0</commandId>
  <responseRequired>false</responseRequired>
  <destination class="ActiveMQQueue">
    <string>a&lt;b</string>
    <null/>
  </destination>
  <operationType>0</operationType>
  <timeout>0</timeout>
</DestinationInfo>`
	got := advisoryBody(&message.DestinationInfo{Destination: queue}, jmsAdvisoryXML)
	if string(got.content) != want {
		t.Errorf("got %s", got.content)
	}
}
