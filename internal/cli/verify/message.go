package verify

import (
	"strconv"
	"strings"
	"time"

	"hopwire/client"
)

const (
	// messageType is the JMSType of all messages, so that an operator can select them.
	messageType = "hopwire-verify"
	// probeMark begins the body of a probe. The name of the broker that it was sent to follows.
	probeMark = "probe from "
	// unknownNumber stands for a body that no application has sent.
	unknownNumber = -1
)

// body returns the text of a numbered message. The sizes vary, and a few are large enough for a
// store to treat them differently.
func body(number int) string {
	size := 100 + number%7*150
	if number%50 == 49 {
		size = 20_000
	}
	word := strconv.Itoa(number) + " "
	return strings.Repeat(word, size/len(word))
}

// newMessage returns a message, which is scheduled if delay is not 0.
func newMessage(text string, delay time.Duration) *client.Message {
	m := client.NewText(text)
	m.Type = messageType
	if delay > 0 {
		_ = m.SetProperty("AMQ_SCHEDULED_DELAY", delay.Milliseconds()) // an int64 is always valid
	}
	return m
}

// numberOf returns a message's number, or unknownNumber if any byte of its body is wrong.
func numberOf(m *client.Message) int {
	text, _ := m.Text() // another kind of message has no number
	word, _, _ := strings.Cut(text, " ")
	number, err := strconv.Atoi(word)
	if err != nil || number < 0 || text != body(number) {
		return unknownNumber
	}
	return number
}

// probeOrigin returns the broker that a probe was sent to.
func probeOrigin(m *client.Message) (broker string, isProbe bool) {
	text, _ := m.Text() // another kind of message is no probe
	return strings.CutPrefix(text, probeMark)
}
