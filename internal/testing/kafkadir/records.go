// SPDX-License-Identifier: Apache-2.0

package kafkadir

import (
	"net"
	"slices"
	"strconv"

	"gregor/internal/protocol/fields"
)

// Record returns the value of a metadata record. The last field must be the result of Tags.
func Record(kind, version byte, content ...[]byte) []byte {
	return append([]byte{1, kind, version}, slices.Concat(content...)...)
}

// These functions encode one field each.

func Int16(n int16) []byte { return fields.AppendInt16(nil, n) }
func Int32(n int32) []byte { return fields.AppendInt32(nil, n) }
func Int64(n int64) []byte { return fields.AppendInt64(nil, n) }
func Text(s string) []byte { return fields.AppendCompactString(nil, s) }

// List encodes a list of encoded elements.
func List(elements ...[]byte) []byte {
	return append(fields.AppendCompactLength(nil, len(elements)), slices.Concat(elements...)...)
}

// Nodes encodes a list of node ids.
func Nodes(ids ...int32) []byte {
	var elements [][]byte
	for _, id := range ids {
		elements = append(elements, Int32(id))
	}
	return List(elements...)
}

// Tag encodes one tagged field, and Tags the end of a structure.
func Tag(number byte, content []byte) []byte { return fields.AppendBytes([]byte{number}, content) }
func Tags(tags ...[]byte) []byte             { return append([]byte{byte(len(tags))}, slices.Concat(tags...)...) }

// Broker registers a broker with the listener PLAINTEXT at an address.
func Broker(id int32, addr string) []byte {
	host, portText, _ := net.SplitHostPort(addr)
	port, _ := strconv.ParseUint(portText, 10, 16)
	endpoint := slices.Concat(Text("PLAINTEXT"), Text(host), Int16(int16(port)), Int16(0), Tags())
	const nullRack, unfenced, running = 0, 0, 0
	return Record(0, 1, Int32(id), make([]byte, 16), Int64(7), List(endpoint), List(), []byte{nullRack, unfenced, running}, Tags())
}

// Topic creates a topic without partitions.
func Topic(name string, id [16]byte) []byte { return Record(2, 0, Text(name), id[:], Tags()) }

// Partition adds a partition whose replicas are all in sync, and whose first replica leads.
func Partition(topic [16]byte, index, leaderEpoch int32, replicas ...int32) []byte {
	return Record(3, 0, Int32(index), topic[:], Nodes(replicas...), Nodes(replicas...), Nodes(), Nodes(),
		Int32(replicas[0]), Int32(leaderEpoch), Int32(leaderEpoch), Tags())
}

// Change changes a partition. Tag 0 has its ISR, tag 1 its leader, and tag 6 its ELR.
func Change(topic [16]byte, index int32, tags ...[]byte) []byte {
	return Record(5, 2, Int32(index), topic[:], Tags(tags...))
}

// TopicSetting sets a property of a topic.
func TopicSetting(topic, key, value string) []byte {
	return Record(4, 0, []byte{2}, Text(topic), Text(key), Text(value), Tags())
}

// AllowRead adds an ACL that lets a user read a topic. RemoveACL takes the same number.
func AllowRead(number byte, user, topic string) []byte {
	const topicResource, literal, read, allow = 2, 3, 3, 3
	id := [16]byte{number}
	return Record(18, 0, id[:], []byte{topicResource}, Text(topic), []byte{literal},
		Text("User:"+user), Text("*"), []byte{read, allow}, Tags())
}

// RemoveACL removes the ACL with a number.
func RemoveACL(number byte) []byte {
	id := [16]byte{number}
	return Record(19, 0, id[:], Tags())
}
