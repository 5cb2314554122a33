// SPDX-License-Identifier: Apache-2.0

package amqp

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"gregor/connect"
	"gregor/connect/amqp/internal/link"
	"gregor/connect/tasktest"
)

type fakeReceiver struct {
	messages chan link.Message
	acked    []any
}

func (r *fakeReceiver) Receive() (link.Message, error) {
	if m, ok := <-r.messages; ok {
		return m, nil
	}
	return link.Message{}, io.EOF
}

func (r *fakeReceiver) Ack(_ context.Context, receipts []any) error {
	r.acked = append(r.acked, receipts...)
	return nil
}

func (r *fakeReceiver) Close() { close(r.messages) }

// deliver adds a receiver to a task, and returns when the task has taken its messages.
func deliver(s *sourceTask, messages ...link.Message) *fakeReceiver {
	r := &fakeReceiver{messages: make(chan link.Message, len(messages))}
	for _, m := range messages {
		r.messages <- m
	}
	s.consume(r, nil)
	synctest.Wait()
	return r
}

func withSource(t *testing.T, test func(*testing.T, *sourceTask, *tasktest.Task)) {
	synctest.Test(t, func(t *testing.T) {
		runtime := tasktest.New(t)
		s := newSourceTask(connect.Config{"kafka.topic": "in"}, runtime, jmsPrefix)
		defer s.Close()
		test(t, s, runtime)
	})
}

func TestMessagesBecomeRecords(t *testing.T) {
	s := &sourceTask{prefix: jmsPrefix}
	for want, m := range map[string]link.Message{
		`<nil> "a" []`:          {Body: []byte("a"), Text: true},
		`<nil> []byte{0x61} []`: {Body: []byte("a")},
		`<nil> []byte{} []`:     {}, // An empty message is not a tombstone.
		`7 "" [region=eu jms.message.id=7]`: {
			Text: true, Properties: []link.Field{{Name: link.MessageID, Value: "7"}}, Headers: []link.Field{{Name: "region", Value: "eu"}},
		},
	} {
		r, _ := s.record(&m)
		var headers []string
		for _, h := range r.Headers {
			headers = append(headers, fmt.Sprint(h.Key, "=", h.Data.Value))
		}
		if got := fmt.Sprintf("%v %#v %v", r.Key.Value, r.Value.Value, headers); got != want {
			t.Errorf("record = %s, want %s", got, want)
		}
	}
}

func TestMessagesAreAcknowledgedOnlyAfterKafkaHasThem(t *testing.T) {
	withSource(t, func(t *testing.T, s *sourceTask, _ *tasktest.Task) {
		first := deliver(s, link.Message{Receipt: 1}, link.Message{Receipt: 2})
		second := deliver(s, link.Message{Receipt: 3}, link.Message{Receipt: 4})
		records, err := s.Read(t.Context())
		if err != nil || len(records) != 4 || len(first.acked) > 0 {
			t.Fatalf("Read = %d records, %v, with %v acknowledged; want 4 and none", len(records), err, first.acked)
		}
		if err := s.Acked(t.Context(), records[:3]); err != nil {
			t.Fatal(err)
		}
		if !slices.Equal(first.acked, []any{1, 2}) || !slices.Equal(second.acked, []any{3}) {
			t.Errorf("acknowledged %v and %v, want [1 2] and [3]", first.acked, second.acked)
		}
	})
}

func TestStreamResumesBehindItsLastMessage(t *testing.T) {
	withSource(t, func(t *testing.T, s *sourceTask, runtime *tasktest.Task) {
		partition := map[string]any{"stream": "s"}
		var r connect.Record
		follow := s.followStream("out", partition, map[string]any{"offset": int64(3)})
		follow(&link.Message{Headers: []link.Field{{Name: "x-stream-offset", Value: "7"}}}, &r)
		runtime.Commit(r)
		stored, _ := runtime.Offset(t.Context(), partition)
		for want, offset := range map[any]map[string]any{int64(8): stored, time.Unix(5, 0): {"since": int64(5)}, "first": nil} {
			if got := streamStart(offset, "first"); got != want {
				t.Errorf("with the stored offset %v the stream starts at %v, want %v", offset, got, want)
			}
		}
	})
}

func TestUnreadableMessageIsSkippedOnlyIfErrorsAreTolerated(t *testing.T) {
	unreadable := errors.New("unreadable")
	for _, tolerant := range []bool{true, false} {
		withSource(t, func(t *testing.T, s *sourceTask, runtime *tasktest.Task) {
			runtime.Tolerant = tolerant
			deliver(s, link.Message{Err: unreadable})
			records, err := s.Read(t.Context())
			if tolerant && (err != nil || len(records) != 1 || records[0].Topic != "") {
				t.Errorf("tolerant: Read = %v, %v; want one record without a topic", records, err)
			}
			if !tolerant && (!errors.Is(err, unreadable) || len(records) > 0) {
				t.Errorf("not tolerant: Read = %v, %v; want only the error", records, err)
			}
		})
	}
}

func TestInboxStopsAtTheBudgetOfItsTask(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		task := tasktest.New(t)
		task.Memory = 10
		in := newInbox(1000, task)
		in.put(connect.Record{}, 8)
		in.put(connect.Record{}, 8)
		hasRoom := make(chan bool, 1)
		go func() {
			in.awaitRoom()
			hasRoom <- true
		}()
		synctest.Wait()
		if len(hasRoom) > 0 {
			t.Error("an inbox beyond the budget has room")
		}

		in.close(context.Canceled)
		<-hasRoom
		if task.Reserved() != 0 {
			t.Errorf("%d bytes are reserved after close, want 0", task.Reserved())
		}
	})
}

func TestFullInboxHoldsTheBrokerBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		in := newInbox(10, tasktest.New(t))
		in.put(connect.Record{}, 11)
		hasRoom := make(chan bool, 1)
		go func() {
			in.awaitRoom()
			hasRoom <- true
		}()
		synctest.Wait()
		if len(hasRoom) > 0 {
			t.Error("a full inbox has room")
		}
		if records, err := in.take(t.Context()); len(records) != 1 || err != nil {
			t.Errorf("take = %v, %v; want one record", records, err)
		}
		<-hasRoom

		ctx, cancel := context.WithTimeout(t.Context(), 1)
		defer cancel()
		if _, err := in.take(ctx); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("take from an empty inbox: error %v, want that of the context", err)
		}
	})
}
