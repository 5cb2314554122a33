// SPDX-License-Identifier: Apache-2.0

package kafkameta

import (
	"errors"
	"maps"
	"slices"
	"testing"

	"gregor/internal/testing/assert"
	"gregor/internal/testing/kafkadir"
)

func sampleTree() kafkadir.ZooKeeper {
	return kafkadir.ZooKeeper{
		"/k/cluster/id":                               `{"version":"1","id":"c"}`,
		"/k/brokers/ids":                              "",
		"/k/brokers/topics/orders":                    `{"partitions":{"0":[1,2,3]},"topic_id":"AQAAAAAAAAAAAAAAAAAAAA","adding_replicas":{},"version":3}`,
		"/k/brokers/topics/orders/partitions/0/state": `{"controller_epoch":1,"leader":2,"version":1,"leader_epoch":4,"isr":[3,2]}`,
		"/k/brokers/topics/gone":                      `{"partitions":{"0":[1]},"version":2}`,
		"/k/admin/delete_topics/gone":                 "",
		"/k/config/topics/orders":                     `{"version":1,"config":{"retention.ms":"5"}}`,
		"/k/config/brokers/<default>":                 `{"version":1,"config":{"log.cleaner.threads":"2"}}`,
		"/k/config/users/ann%20b":                     `{"version":1,"config":{"SCRAM-SHA-256":"salt=c2FsdA==,stored_key=a2V5,server_key=a2V5,iterations=4096"}}`,
		"/k/config/users/<default>/clients/app":       `{"version":1,"config":{"consumer_byte_rate":"7"}}`,
		"/k/kafka-acl-extended/prefixed/TransactionalId/t": `{"version":1,"acls":[{"principal":"User:ann","permissionType":"Deny",` +
			`"operation":"IdempotentWrite","host":"*"}]}`,
		"/k/delegation_token/tokens/t": `{"version":1,"owner":"User%3Aann","renewers":["User%3Abob"],"issueTimestamp":1,"maxTimestamp":9,` +
			`"expiryTimestamp":5,"tokenId":"t"}`,
		"/k/latest_producer_id_block": `{"version":1,"broker":1,"block_start":"1000","block_end":"1999"}`,
	}
}

func readTree(tree Tree) (string, error) {
	c, err := ReadZooKeeper(tree, "/k", true)
	if err != nil {
		return "", err
	}
	result := c.Translate(target)
	if result.Image == nil {
		return "", errors.Join(result.Refusals...)
	}
	return describe(result.Image), nil
}

func TestZooKeeperIsTranslated(t *testing.T) {
	const whole = "orders-0 epoch 5 elr [] last [2 3]; producers 2000; retention.ms=5; log.cleaner.threads=2; tombstone; acl User:ann; " +
		"scram ann b key 4096; token t User:ann[User:bob] 5 9 true; quota {10  app } consumer_byte_rate 7"
	for _, c := range []struct{ path, content, want string }{
		{"/other/brokers/topics/x", "{", whole},
		{"/k/cluster/id", "", "error: there is no Kafka cluster"},
		{"/k/migration", "{}", "error: migration from ZooKeeper"},
		{"/k/config/brokers/1", `{"config":{"listener.name.a.ssl.key.password":"salt:x,encryptedPassword:y"}}`, "error: is encrypted"},
		{"/k/kafka-acl/Topic/t", `{"acls":[{"permissionType":"Deny","operation":"Fly"}]}`, "error: kafka-acl/Topic/t"},
		{"/k/kafka-acl/Topic/t", kafkadir.Forbidden, "error: not authenticated"},
		{"/k/config/users/bob", `{"config":{"SCRAM-SHA-512":"salt=?"}}`, "error: credential is malformed"},
		{"/k/config/ips/<default>", `{"config":{"connection_creation_rate":"NaN"}}`, "error: of no number"},
		{"/k/brokers/topics/x", `{"partitions":{"2147483647":[1]}}`, "error: partition 2147483647"},
		{"/k/brokers/topics/x", "", "error: no partitions"},
	} {
		tree := sampleTree()
		tree[c.path] = c.content
		got, err := readTree(tree)
		assert.Result(t, c.path+" with "+c.content, got, err, c.want)
	}
}

func TestEveryNodeDerivesTheSameIDForATopicWithoutOne(t *testing.T) {
	first, second := assert.Must(ReadZooKeeper(sampleTree(), "/k", false)), assert.Must(ReadZooKeeper(sampleTree(), "/k", false))
	assert.Equal(t, "topics if deletion is disabled", len(first.topics), 2)
	assert.Equal(t, "topics of the second node", second.topics, first.topics)
}

func TestARegisteredBrokerIsFound(t *testing.T) {
	tree := sampleTree()
	assert.NoError(t, CheckStopped(tree, "/k"))
	tree["/k/brokers/ids/2"] = "{}"
	assert.Result(t, "with a broker", "", CheckStopped(tree, "/k"), "error: registered in ZooKeeper: 2")
}

func FuzzZooKeeper(f *testing.F) {
	paths := slices.Sorted(maps.Keys(sampleTree()))
	for i, path := range paths {
		f.Add(uint8(i), sampleTree()[path])
	}
	f.Fuzz(func(t *testing.T, which uint8, content string) {
		tree := sampleTree()
		tree[paths[int(which)%len(paths)]] = content
		if c, err := ReadZooKeeper(tree, "/k", true); err == nil {
			checkReadable(t, c.Translate(target))
		}
	})
}
