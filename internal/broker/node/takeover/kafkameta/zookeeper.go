// SPDX-License-Identifier: Apache-2.0

package kafkameta

import (
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/go-zookeeper/zk"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/meta"
)

// Tree is the part of a connection to ZooKeeper that reading needs.
type Tree interface {
	Children(path string) ([]string, *zk.Stat, error)
	Get(path string) ([]byte, *zk.Stat, error)
}

// RegisteredError tells that brokers have a session with ZooKeeper, so that they may still run.
type RegisteredError struct{ Brokers []string }

func (e *RegisteredError) Error() string {
	return "these brokers of Kafka are registered in ZooKeeper: " + strings.Join(e.Brokers, ", ")
}

// CheckStopped returns a *RegisteredError if a broker of the cluster at root is registered.
func CheckStopped(tree Tree, root string) error {
	z := &zooKeeperReader{tree: tree, root: root}
	if ids := z.children("/brokers/ids"); len(ids) > 0 {
		return &RegisteredError{ids}
	}
	return z.err
}

// ReadZooKeeper reads the cluster at a path, which is "" for the top. deletesTopics is delete.topic.enable.
func ReadZooKeeper(tree Tree, root string, deletesTopics bool) (*Cluster, error) {
	z := &zooKeeperReader{Cluster: newCluster(), tree: tree, root: root}
	var id struct{ ID string }
	if z.decode("/cluster/id", &id) == nil && z.err == nil {
		return nil, fmt.Errorf("there is no Kafka cluster at %q in ZooKeeper", root+"/")
	}
	z.ID = id.ID

	// Each start of a broker raises this number, so a node that has read ZooKeeper later has the greater one.
	if _, stat := z.read("/brokers/ids"); stat != nil {
		z.End = stat.Pzxid
	}
	_, migration := z.read("/migration")
	z.isMigrating = migration != nil

	deleting := map[string]bool{}
	for _, name := range z.children("/admin/delete_topics") {
		deleting[name] = deletesTopics
	}
	for _, name := range z.children("/brokers/topics") {
		z.readTopic(name, deleting[name])
	}
	for _, name := range z.children("/config/brokers") {
		z.readSettings(meta.Resource{Type: meta.BrokerResource, Name: strings.TrimPrefix(name, defaultEntity)}, "/config/brokers/"+name)
	}

	z.readEntities("/config/users", "user", meta.QuotaEntity{})
	z.readEntities("/config/clients", "client-id", meta.QuotaEntity{})
	z.readEntities("/config/ips", "ip", meta.QuotaEntity{})
	z.readACLs("/kafka-acl", kmsg.ACLResourcePatternTypeLiteral)
	z.readACLs("/kafka-acl-extended/prefixed", kmsg.ACLResourcePatternTypePrefixed)
	z.readTokens()
	z.readProducerIDs()
	return z.Cluster, z.err
}

// defaultEntity is the name under which a default for all brokers, users, clients or addresses is stored.
const defaultEntity = "<default>"

// zooKeeperReader keeps the first error. After it, all nodes seem to be missing.
type zooKeeperReader struct {
	*Cluster
	tree Tree
	root string
	err  error
}

// check notes the error of a node, and tells whether there is none.
func (z *zooKeeperReader) check(path string, err error) bool {
	if err != nil && z.err == nil && !errors.Is(err, zk.ErrNoNode) {
		z.err = fmt.Errorf("read %.300q in ZooKeeper: %w", z.root+path, err)
	}
	return err == nil
}

func (z *zooKeeperReader) children(path string) []string {
	if z.err != nil {
		return nil
	}
	names, _, err := z.tree.Children(z.root + path)
	z.check(path, err)
	slices.Sort(names)
	return names
}

// read returns no Stat for a node that is missing.
func (z *zooKeeperReader) read(path string) ([]byte, *zk.Stat) {
	if z.err != nil {
		return nil, nil
	}
	content, stat, err := z.tree.Get(z.root + path)
	if !z.check(path, err) {
		return nil, nil
	}
	return content, stat
}

// decode returns nil for a node that is missing, empty or invalid.
func (z *zooKeeperReader) decode(path string, into any) *zk.Stat {
	content, stat := z.read(path)
	if len(content) == 0 || !z.check(path, json.Unmarshal(content, into)) {
		return nil
	}
	return stat
}

func (z *zooKeeperReader) config(path string) map[string]string {
	var node struct{ Config map[string]string }
	z.decode(path, &node)
	return node.Config
}

func (z *zooKeeperReader) unescape(path, name string) string {
	plain, err := url.QueryUnescape(name)
	z.check(path, err)
	return plain
}

func (z *zooKeeperReader) readSettings(r meta.Resource, path string) {
	for key, value := range z.config(path) {
		if strings.Contains(value, "encryptedPassword:") {
			z.check(path, fmt.Errorf("the setting %.100q is encrypted: move it to the broker's properties file, and delete it in Kafka", key))
		}
		z.set(r, key, &value)
	}
}

func (z *zooKeeperReader) readTopic(name string, isDeleted bool) {
	path := "/brokers/topics/" + name
	var node struct {
		ID         string `json:"topic_id"`
		Partitions map[int32][]int32
		Adding     map[int32][]int32 `json:"adding_replicas"`
		Removing   map[int32][]int32 `json:"removing_replicas"`
	}
	stat := z.decode(path, &node)
	if stat == nil {
		z.check(path, errors.New("the topic has no partitions"))
		return
	}

	id := derivedID(fmt.Sprintf("%s/%s/%d", z.ID, name, stat.Czxid))
	if node.ID != "" {
		var err error
		id, err = meta.ParseUUID(node.ID)
		z.check(path, err)
	}
	if isDeleted {
		z.deleted = append(z.deleted, id)
		return
	}
	if z.topics[id] != nil {
		z.check(path, errors.New("another topic has the same id"))
	}

	t := &topic{name: name, partitions: map[int32]*partition{}}
	for index, replicas := range node.Partitions {
		p := meta.Partition{Replicas: replicas, Adding: node.Adding[index], Removing: node.Removing[index]}
		t.partitions[index] = z.readPartition(fmt.Sprintf("%s/partitions/%d/state", path, index), p)
	}
	z.topics[id] = t
	z.readSettings(meta.Resource{Type: meta.TopicResource, Name: name}, "/config/topics/"+name)
}

// derivedID gives every node the same id for something that has none in ZooKeeper.
func derivedID(name string) meta.UUID {
	sum := sha256.Sum256([]byte(name))
	return meta.NewUUID(func(id []byte) {
		sum = sha256.Sum256(sum[:])
		copy(id, sum[:])
	})
}

func (z *zooKeeperReader) readPartition(path string, p meta.Partition) *partition {
	var state struct {
		LeaderEpoch int32 `json:"leader_epoch"`
		ISR         []int32
	}
	p.ISR = p.Replicas // A partition that has never had a leader has no state.
	if stat := z.decode(path, &state); stat != nil {
		p.ISR, p.LeaderEpoch, p.PartitionEpoch = state.ISR, state.LeaderEpoch, stat.Version
	}

	for _, id := range p.Replicas {
		z.Brokers[id] = &meta.Broker{ID: id}
	}
	return &partition{Partition: p}
}

var scramMechanisms = map[string]int8{"SCRAM-SHA-256": 1, "SCRAM-SHA-512": 2}

// readEntities reads quotas, and the credentials of users.
func (z *zooKeeperReader) readEntities(root, kind string, parent meta.QuotaEntity) {
	for _, escaped := range z.children(root) {
		entity, path := parent, root+"/"+escaped
		if escaped == defaultEntity {
			entity.Set(kind, nil)
		} else {
			entity.Set(kind, new(z.unescape(path, escaped)))
		}

		for key, value := range z.config(path) {
			if mechanism := scramMechanisms[key]; mechanism != 0 && entity.Parts == meta.QuotaUser {
				z.scram[meta.ScramUser{Name: entity.User, Mechanism: mechanism}] = z.parseScram(path, value)
				continue
			}
			quota, err := strconv.ParseFloat(strings.TrimSpace(value), 64)
			if err != nil { // The value may be a secret.
				z.check(path, fmt.Errorf("the quota %.100q is no number", key))
			}
			z.quotas[quotaKey{entity, key}] = quota
		}
		if kind == "user" {
			z.readEntities(path+"/clients", "client-id", entity)
		}
	}
}

func (z *zooKeeperReader) parseScram(path, text string) meta.Scram {
	parts := map[string]string{}
	for part := range strings.SplitSeq(text, ",") {
		name, value, _ := strings.Cut(part, "=")
		parts[name] = value
	}

	errMalformed := errors.New("a SCRAM credential is malformed")
	secret := func(name string) meta.Secret {
		b, err := base64.StdEncoding.DecodeString(parts[name])
		if err != nil || len(b) == 0 {
			z.check(path, errMalformed)
		}
		return b
	}
	iterations, err := strconv.ParseInt(parts["iterations"], 10, 32)
	if err != nil {
		z.check(path, errMalformed)
	}
	return meta.Scram{Salt: secret("salt"), StoredKey: secret("stored_key"), ServerKey: secret("server_key"), Iterations: int32(iterations)}
}

func (z *zooKeeperReader) readACLs(root string, pattern kmsg.ACLResourcePatternType) {
	for _, kind := range z.children(root) {
		for _, name := range z.children(root + "/" + kind) {
			path := root + "/" + kind + "/" + name
			var node struct {
				ACLs []struct{ Principal, PermissionType, Operation, Host string }
			}
			z.decode(path, &node)

			for _, a := range node.ACLs {
				resource, resourceErr := kmsg.ParseACLResourceType(kind)
				operation, operationErr := kmsg.ParseACLOperation(a.Operation)
				permission, permissionErr := kmsg.ParseACLPermissionType(a.PermissionType)
				z.check(path, errors.Join(resourceErr, operationErr, permissionErr))

				var number meta.UUID
				binary.BigEndian.PutUint64(number[:], uint64(len(z.acls)))
				z.acls[number] = meta.ACL{
					Resource: int8(resource), Pattern: int8(pattern), Name: name, Principal: a.Principal, Host: a.Host,
					Operation: int8(operation), Permission: int8(permission),
				}
			}
		}
	}
}

func (z *zooKeeperReader) readTokens() {
	const root = "/delegation_token/tokens"
	for _, name := range z.children(root) {
		path := root + "/" + name
		var node struct {
			TokenID, Owner, TokenRequester                string
			Renewers                                      []string
			IssueTimestamp, MaxTimestamp, ExpiryTimestamp int64
		}
		if z.decode(path, &node) == nil {
			continue
		}

		t := meta.Token{
			ID: node.TokenID, Owner: z.unescape(path, node.Owner), Requester: z.unescape(path, node.TokenRequester),
			Issued: node.IssueTimestamp, Expires: node.ExpiryTimestamp, MaxExpires: node.MaxTimestamp,
		}
		if t.Requester == "" { // Before Kafka 3.3, only the owner could request a token.
			t.Requester = t.Owner
		}
		for _, renewer := range node.Renewers {
			t.Renewers = append(t.Renewers, z.unescape(path, renewer))
		}
		z.tokens[t.ID] = t
	}
}

func (z *zooKeeperReader) readProducerIDs() {
	var block struct {
		End int64 `json:"block_end,string"`
	}
	if z.decode("/latest_producer_id_block", &block) != nil {
		z.nextProducerID = block.End + 1
	}
}
