// SPDX-License-Identifier: Apache-2.0

package deadletters

import (
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/client"
	"gregor/internal/protocol/shareheader"
	"gregor/internal/testing/assert"
)

func header(key, value string) kgo.RecordHeader {
	return kgo.RecordHeader{Key: key, Value: []byte(value)}
}

func TestWhereADeadLetterComesFrom(t *testing.T) {
	const refusal = "error: do not name a partition and an offset"
	for name, c := range map[string]struct{ partition, offset, want string }{
		"valid headers":            {"2", "40", "orders 2 40"},
		"an empty offset":          {"2", "", refusal},
		"a negative partition":     {"-1", "40", refusal},
		"a partition beyond int32": {"2147483648", "40", refusal},
	} {
		letter := deadLetter{&kgo.Record{Headers: []kgo.RecordHeader{
			header(shareheader.Topic, "earlier"), header(shareheader.Topic, "orders"),
			header(shareheader.Partition, c.partition), header(shareheader.Offset, c.offset),
		}}}
		at, offset, err := letter.source()
		assert.Result(t, name, fmt.Sprintf("%s %d %d", at.Topic, at.Partition, offset), err, c.want)
	}
}

func TestAResentRecordKeepsOnlyTheUsersHeaders(t *testing.T) {
	letter := &kgo.Record{Topic: "dead", Offset: 9, Key: []byte("k"), Value: []byte("v"), Headers: []kgo.RecordHeader{
		header(shareheader.Topic, "orders"), header("trace", "1"),
		header(shareheader.GregorPrefix+"x", ""), header(shareheader.ExpiresAt, "5"), header("gregor.expect", "3"),
	}}

	got := resent(letter, client.TopicPartition{Topic: "orders", Partition: 2})
	want := &kgo.Record{Topic: "orders", Partition: 2, Key: letter.Key, Value: letter.Value, Headers: letter.Headers[1:2]}
	assert.Equal(t, "the record", got, want)
}
