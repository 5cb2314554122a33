// SPDX-License-Identifier: Apache-2.0

package kafkameta

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/broker/meta"
	"gregor/internal/protocol/batch"
	"gregor/internal/testing/assert"
	k "gregor/internal/testing/kafkadir"
)

var (
	ordersID = meta.UUID{1}
	target   = Target{
		Cluster: "c", Created: 1, TokenKey: meta.Secret("key"), MinISR: "1",
		Features: []meta.FeatureRange{{Name: meta.GregorVersion, Min: 1, Max: meta.BaseLevel}},
	}
	orders = [][]byte{k.Broker(1, "a:9092"), k.Topic("orders", ordersID), k.Partition(ordersID, 0, 4, 1, 2, 3)}

	begin, end, abort = k.Record(23, 0, k.Tags()), k.Record(24, 0, k.Tags()), k.Record(25, 0, k.Tags())
)

func translated(records ...[]byte) (*Translation, error) {
	s := newReplay()
	for _, r := range slices.Concat(orders, records) {
		if err := s.frame(r); err != nil {
			return nil, err
		}
	}
	t := s.finish().Translate(target)
	return t, errors.Join(t.Refusals...)
}

func describe(img *meta.Image) string {
	var words []string
	for t := range img.Topics() {
		for i, p := range t.Partitions() {
			words = append(words, fmt.Sprintf("%s-%d epoch %d elr %v last %v", t.Name, i, p.LeaderEpoch, p.ELR, p.LastELR))
		}
	}
	for r := range img.Records() {
		switch r := r.(type) {
		case meta.ConfigRecord:
			if r.Key != MinISR {
				words = append(words, r.Key+"="+*r.Value)
			}
		case meta.ACLRecord:
			words = append(words, "acl "+r.Principal)
		case meta.ScramRecord:
			words = append(words, fmt.Sprint("scram ", r.Name, " ", string(r.StoredKey), " ", r.Iterations))
		case meta.TokenRecord:
			_, valid := r.HMAC(target.TokenKey)
			words = append(words, fmt.Sprint("token ", r.ID, " ", r.Owner, r.Renewers, r.Expires, r.MaxExpires, valid))
		case meta.QuotaRecord:
			words = append(words, fmt.Sprint("quota ", r.QuotaEntity, " ", r.Key, " ", *r.Value))
		case meta.ProducerIDsRecord:
			words = append(words, fmt.Sprint("producers ", r.Next))
		case meta.TombstoneRecord:
			words = append(words, "tombstone")
		}
	}
	return strings.Join(words, "; ")
}

var (
	scram = k.Record(11, 0, k.Text("ann"), []byte{1}, k.Text("salt"), k.Text("stored"), k.Text("server"), k.Int32(4096), k.Tags())
	token = k.Record(10, 0, k.Text("User:ann"), k.Text("User:ann"), k.List(k.Text("User:bob")),
		k.Int64(1), k.Int64(9), k.Int64(5), k.Text("t"), k.Tags())
	quota = k.Record(14, 0, k.List(slices.Concat(k.Text("user"), k.Text("ann"), k.Tags())), k.Text("producer_byte_rate"),
		k.Int64(int64(math.Float64bits(1024))), []byte{0}, k.Tags())
)

func TestRecordsAreTranslated(t *testing.T) {
	const all = "orders-0 epoch 5 elr [] last [1 2 3]"
	shrink := k.Change(ordersID, 0, k.Tag(0, k.Nodes(2)), k.Tag(1, k.Int32(2)), k.Tag(6, k.Nodes(3)))
	for _, c := range []struct {
		name    string
		records [][]byte
		want    string
	}{
		{"all replicas are in sync", nil, all},
		{"the ELR counts", [][]byte{shrink}, "orders-0 epoch 6 elr [] last [2 3]"},
		{"the ELR was cleared", [][]byte{shrink, k.Record(28, 0, k.Text(""), k.Tags())}, "orders-0 epoch 6 elr [2] last [2]"},
		{"the ELR was cleared before", [][]byte{k.Record(28, 0, k.Text("orders"), k.Tags()), shrink}, "orders-0 epoch 6 elr [] last [2 3]"},
		{"a null changes nothing", [][]byte{k.Change(ordersID, 0, k.Tag(0, []byte{0}))}, all},
		{"only a last leader", [][]byte{k.Change(ordersID, 0, k.Tag(0, k.Nodes()), k.Tag(7, k.Nodes(3)))}, "orders-0 epoch 5 elr [] last [3]"},
		{"partitions in any order", [][]byte{k.Partition(ordersID, 2, 0, 1), k.Partition(ordersID, 1, 0, 2)},
			all + "; orders-1 epoch 1 elr [2] last [2]; orders-2 epoch 1 elr [1] last [1]"},
		{"a deleted topic", [][]byte{k.TopicSetting("orders", "retention.ms", "1"), k.Record(9, 0, ordersID[:], k.Tags())}, "tombstone"},
		{"an ACL that is there twice", [][]byte{k.AllowRead(1, "ann", "t"), k.AllowRead(2, "ann", "t"), k.RemoveACL(1)}, all + "; acl User:ann"},
		{"metadata transactions", [][]byte{
			begin, k.AllowRead(1, "ann", "t"), end, begin, k.AllowRead(2, "bob", "t"), abort, begin, k.RemoveACL(1),
		}, all + "; acl User:ann"},
		{"users, tokens and quotas", [][]byte{scram, token, quota},
			all + "; scram ann stored 4096; token t User:ann[User:bob] 5 9 true; quota {1 ann  } producer_byte_rate 1024"},
		{"their removal", [][]byte{scram, token, k.Record(22, 0, k.Text("ann"), []byte{1}, k.Tags()), k.Record(26, 0, k.Text("t"), k.Tags())}, all},
		{"producer ids", [][]byte{k.Record(15, 0, k.Int32(1), k.Int64(7), k.Int64(3000), k.Tags())}, all + "; producers 3000"},
		{"the old limit of timestamps", [][]byte{
			k.TopicSetting("orders", "message.timestamp.difference.max.ms", "5"),
			k.TopicSetting("orders", "message.timestamp.after.max.ms", "7"),
		}, all + "; message.timestamp.after.max.ms=7; message.timestamp.before.max.ms=5"},
		{"a list with a repetition", [][]byte{
			k.Record(4, 0, []byte{4}, k.Text(""), k.Text("log.cleanup.policy"), k.Text("compact,compact"), k.Tags()),
		}, all + "; log.cleanup.policy=compact,compact"},
		{"an invalid retention", [][]byte{k.TopicSetting("orders", "retention.ms", "-2")}, "error: decides when records are deleted"},
		{"a finished migration", [][]byte{k.Record(21, 0, []byte{1}, k.Tags()), k.Record(21, 0, []byte{3}, k.Tags())}, all},

		{"an unfinished migration", [][]byte{k.Record(21, 0, []byte{1}, k.Tags())}, "error: migration from ZooKeeper"},
		{"a tiered topic", [][]byte{k.TopicSetting("orders", "remote.storage.enable", "TRUE")}, "error: is tiered"},
		{"a newer release", [][]byte{k.Record(12, 0, k.Text(meta.MetadataVersion), k.Int16(34), k.Tags())}, "error: newer than"},
		{"an unknown type", [][]byte{k.Record(99, 0, k.Tags())}, "error: unknown type 99"},
		{"an unknown version", [][]byte{k.Record(2, 1, k.Tags())}, "error: version 1"},
		{"an unknown field", [][]byte{k.Change(ordersID, 0, k.Tag(77, nil))}, "error: unknown field 77"},
		{"an unknown topic", [][]byte{k.Change(meta.UUID{9}, 0)}, "error: unknown topic"},
		{"a missing partition", [][]byte{k.Partition(ordersID, 2, 0, 1)}, "error: partition 2 of topic orders"},
		{"a name that is a path", [][]byte{k.Topic("../x", meta.UUID{2}), k.Partition(meta.UUID{2}, 0, 0, 1)}, "error: invalid name"},
		{"a replica twice", [][]byte{k.Partition(ordersID, 1, 0, 1, 1)}, "error: list of replicas"},
		{"an endless list", [][]byte{k.Change(ordersID, 0, k.Tag(0, []byte{0xff, 0xff, 0xff, 0xff, 7}))}, "error: malformed"},
		{"an end without a beginning", [][]byte{end}, "error: without a beginning"},
	} {
		got := ""
		result, err := translated(c.records...)
		if err == nil {
			got = describe(result.Image)
		}
		assert.Result(t, c.name, got, err, c.want)
	}
}

func TestANumberBelowItsMinimumIsRaised(t *testing.T) {
	for _, c := range []struct{ key, stored, want string }{
		{"segment.bytes", "10000", "1048576"}, {"segment.bytes", "1048577", "1048577"}, {"segment.index.bytes", "0", "4"},
	} {
		got := assert.Must(translated(k.TopicSetting("orders", c.key, c.stored))).Image.Settings(meta.TopicResource, "orders")
		want := assert.Must(translated(k.TopicSetting("orders", c.key, c.want))).Image.Settings(meta.TopicResource, "orders")
		assert.Equal(t, c.key+"="+c.stored, got, want)
		assert.Equal(t, "the number of settings", len(got), 1)
	}
}

func TestSettingsWithoutEffectAreReported(t *testing.T) {
	result, err := translated(k.TopicSetting("orders", "segment.bytes", "many"), k.TopicSetting("orders", "message.format.version", "2.8"))
	assert.NoError(t, err)
	assert.Equal(t, "settings", result.Image.Settings(meta.TopicResource, "orders"), nil)
	if len(result.Notes) != 2 || !strings.Contains(result.Notes[1], `"segment.bytes" of topic "orders" is dropped`) {
		t.Errorf("the notes are %q, want one for each setting", result.Notes)
	}
}

func control(kind batch.ControlType, base int64, value []byte) []byte {
	b := batch.NewBuilder(batch.None)
	b.SetBaseOffset(base)
	b.SetControl(true)
	b.Append(1, batch.ControlKey(kind), value)
	return assert.Must(b.Bytes())
}

func TestTheLogContinuesTheNewestSnapshot(t *testing.T) {
	voters := slices.Concat(k.Int16(0), k.List(slices.Concat(k.Int32(7), make([]byte, 16),
		k.List(slices.Concat(k.Text("C"), k.Text("h"), k.Int16(9093), k.Tags())), k.Int32(1), k.Tags(), k.Tags())), k.Tags())
	body := slices.Concat(control(batch.KRaftVoters, 0, voters), k.Batch(1, 3, orders...))
	snapshot := slices.Concat(body, control(batch.SnapshotFooter, 4, nil))
	acl := func(offset int64, epoch int32) []byte {
		return k.Batch(offset, epoch, k.AllowRead(byte(offset), fmt.Sprint(offset), "t"))
	}
	damaged := acl(11, 4)
	damaged[len(damaged)-3] ^= 1

	for _, c := range []struct {
		name          string
		snapshot, log []byte
		want          string
	}{
		{"records before and after", snapshot, slices.Concat(acl(9, 3), acl(10, 4)), "4 11 1"},
		{"an interrupted write", snapshot, slices.Concat(acl(10, 4), acl(11, 4)[:70]), "4 11 1"},
		{"a log that the snapshot replaces", snapshot, slices.Concat(acl(9, 2), acl(10, 2)), "3 10 0"},
		{"damage before a valid batch", snapshot, slices.Concat(acl(10, 4), damaged, acl(12, 4)), "error: damaged at position"},
		{"a gap", snapshot, acl(11, 4), "error: does not continue the log"},
		{"a snapshot without its end", body, nil, "error: its end is missing"},
	} {
		d := k.Format(t, vfs.NewMem(), "/kafka", 1)
		d.Append("log/00000000000000000005-0000000001.checkpoint", []byte("an older snapshot"))
		d.Append("log/00000000000000000010-0000000003.checkpoint", c.snapshot)
		d.Append("log/"+k.FirstSegment, c.log)

		got := ""
		cluster, err := ReadKRaft(d.FS, "/kafka/log")
		if err == nil {
			got = fmt.Sprint(cluster.Epoch, cluster.End, len(cluster.acls))
			assert.Equal(t, c.name+": voters", cluster.Voters, map[int32][]meta.Endpoint{7: {{Listener: "C", Host: "h", Port: 9093}}})
		}
		assert.Result(t, c.name, got, err, c.want)
	}
}

// checkReadable fails unless every record of a translation can be stored and read again.
func checkReadable(t *testing.T, result *Translation) {
	if result.Image == nil {
		return
	}
	loader := meta.NewLoader(0)
	for r := range result.Image.Records() {
		decoded, _, err := meta.DecodeRecord(meta.AppendRecord(nil, r))
		assert.NoError(t, err)
		assert.NoError(t, loader.Add(decoded))
	}
}

func FuzzKRaft(f *testing.F) {
	f.Add(scram, token, k.Batch(0, 1, orders...))
	f.Add(begin, quota, control(batch.KRaftVoters, 0, k.Int16(0)))
	f.Add(k.Change(ordersID, 0, k.Tag(0, k.Nodes(2))), k.TopicSetting("orders", "retention.ms", "1"), []byte{})
	f.Add(k.Broker(2, "b:1"), k.AllowRead(1, "ann", "t"), []byte{})
	f.Fuzz(func(t *testing.T, first, second, file []byte) {
		if result, _ := translated(first, second); result != nil {
			checkReadable(t, result)
		}
		_ = newReplay().voters(first)

		d := k.Format(t, vfs.NewMem(), "/kafka", 1)
		d.Append(k.FirstSegment, file)
		if cluster, err := ReadKRaft(d.FS, d.Path); err == nil {
			checkReadable(t, cluster.Translate(target))
		}
	})
}
