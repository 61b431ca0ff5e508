package wire

import (
	"testing"

	"hopwire/internal/domain/message"
	"hopwire/openwire"
)

func TestASelectorTellsAnEmptyHeaderFromANullOne(t *testing.T) {
	bits := map[string]openwire.EmptyStrings{"JMSCorrelationID": openwire.EmptyMessageCorrelationID,
		"JMSType": openwire.EmptyMessageJMSType, "JMSXGroupID": openwire.EmptyMessageGroupID,
		"JMSXUserID": openwire.EmptyMessageUserID}
	for empty, bit := range bits {
		m := new(Decoder).messageIn(&openwire.Message{Empty: bit}, new(message.Message))
		for name := range bits {
			got := message.View{Message: m}.Field(name)
			if (got == "") != (name == empty) {
				t.Errorf("with an empty %s, %s = %#v", empty, name, got)
			}
		}
	}
}
