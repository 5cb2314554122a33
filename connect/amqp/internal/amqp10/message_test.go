// SPDX-License-Identifier: Apache-2.0

package amqp10

import (
	"fmt"
	"math"
	"testing"
	"time"

	"github.com/Azure/go-amqp"

	"gregor/connect/amqp/internal/link"
	"gregor/connect/internal/remote"
)

func TestBodies(t *testing.T) {
	for name, c := range map[string]struct {
		message        *amqp.Message
		want           string
		text, unusable bool
	}{
		"data sections":   {&amqp.Message{Data: [][]byte{[]byte("a"), []byte("b")}}, "ab", false, false},
		"a binary value":  {&amqp.Message{Value: []byte("a")}, "a", false, false},
		"text":            {&amqp.Message{Value: "a"}, "a", true, false},
		"a map":           {&amqp.Message{Value: map[string]any{"a": int32(1)}}, `{"a":1}`, true, false},
		"sequences":       {&amqp.Message{Sequence: [][]any{{1}, {"b"}}}, `[1,"b"]`, true, false},
		"a list with NaN": {&amqp.Message{Value: []any{math.NaN()}}, "[NaN]", true, true},
	} {
		m := decode(c.message)
		if string(m.Body) != c.want || m.Text != c.text || (m.Err != nil) != c.unusable {
			t.Errorf("%s = %q, text %v, error %v; want %q, %v, %v", name, m.Body, m.Text, m.Err, c.want, c.text, c.unusable)
		}
	}
}

func TestMessageSurvivesTheWire(t *testing.T) {
	for _, isText := range []bool{true, false} {
		sent := link.Message{Body: []byte("a"), Text: isText, Headers: []link.Field{{Name: "region", Value: "eu"}}}
		sent.Set(link.Priority, "200")
		sent.Set(link.CorrelationID, "c")
		sent.Set(link.Type, "order")
		encoded, err := encode(&sent, link.Destination{Persistent: true, TimeToLive: time.Minute}).MarshalBinary()
		if err != nil {
			t.Fatal(err)
		}
		var received amqp.Message
		if err := received.UnmarshalBinary(encoded); err != nil {
			t.Fatal(err)
		}
		if h := received.Header; !h.Durable || h.TTL != time.Minute {
			t.Errorf("header = %+v, want a durable message that lives a minute", h)
		}
		received.Properties.CreationTime = new(time.UnixMilli(77))
		m := decode(&received)
		got := fmt.Sprintf("%s %v %v %v", m.Body, m.Text, m.Headers, m.Properties)
		want := fmt.Sprintf("a %v [{region eu}] [{priority 9} {redelivered false} {correlation.id c} {type order} {timestamp 77}]", isText)
		if got != want {
			t.Errorf("message = %s, want %s", got, want)
		}
	}
}

func TestOnlyTheBrokerBlamesAMessage(t *testing.T) {
	rejected := func(condition amqp.ErrCond) amqp.DeliveryState {
		return &amqp.StateRejected{Error: &amqp.Error{Condition: condition}}
	}
	for name, c := range map[string]struct {
		state      amqp.DeliveryState
		taken, bad bool
	}{
		"accepted":              {&amqp.StateAccepted{}, true, false},
		"released":              {&amqp.StateReleased{}, false, false},
		"rejected, no reason":   {&amqp.StateRejected{}, false, false},
		"the broker is full":    {rejected(amqp.ErrCondResourceLimitExceeded), false, false},
		"the message too large": {rejected(amqp.ErrCondMessageSizeExceeded), false, true},
	} {
		if err := outcome(c.state); (err == nil) != c.taken || remote.IsBadData(err) != c.bad {
			t.Errorf("%s: %v, want taken = %v and bad data = %v", name, err, c.taken, c.bad)
		}
	}
}
