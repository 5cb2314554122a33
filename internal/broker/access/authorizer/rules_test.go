// SPDX-License-Identifier: Apache-2.0

package authorizer

import (
	"cmp"
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/meta"
	"gregor/internal/protocol/extension"
	"gregor/internal/security/acl"
	"gregor/internal/testing/assert"
)

// exchange is a request of a client with some rights. Messages are written as JSON, and compared by their outlines.
type exchange struct {
	name    string
	key     kmsg.Key
	rights  []acl.Entry
	request string
	handled string // the handler's response, if it has anything
	want    string // "refused: RESPONSE", or "WHAT THE HANDLER GETS -> RESPONSE"
}

func onTopic(op acl.Operation, name string) acl.Entry {
	return acl.Entry{Resource: acl.Topic, Operation: op, Name: name}
}

func onGroup(op acl.Operation) acl.Entry {
	return acl.Entry{Resource: acl.Group, Operation: op, Name: "g"}
}

func onTransaction(op acl.Operation) acl.Entry {
	return acl.Entry{Resource: acl.TransactionalID, Operation: op, Name: "x"}
}

func onWholeCluster(op acl.Operation) acl.Entry {
	return acl.Entry{Resource: acl.Cluster, Operation: op, Name: acl.ClusterName}
}

func has(entries ...acl.Entry) []acl.Entry { return entries }

// checkExchanges also checks that each right of a case is needed: the outcome changes without it, and with Describe in its place.
func checkExchanges(t *testing.T, exchanges []exchange) {
	t.Parallel()
	for _, e := range exchanges {
		name := strings.TrimSpace(e.key.Name() + " " + e.name)
		assert.Equal(t, name, e.outcome(t, e.rights), e.want)

		for i, right := range e.rights {
			if e.outcome(t, slices.Delete(slices.Clone(e.rights), i, i+1)) == e.want {
				t.Errorf("%s: the outcome is the same without %v on %s, want that right to be needed", name, right.Operation, right.Name)
			}
			weaker := slices.Clone(e.rights)
			weaker[i].Operation = acl.Describe
			if right.Operation != acl.Describe && e.outcome(t, weaker) == e.want {
				t.Errorf("%s: Describe on %s is enough, want %v to be needed", name, right.Name, right.Operation)
			}
		}
	}
}

// outcome checks the request in a cluster whose topics a, b and c have the ids 1, 2 and 3.
func (e exchange) outcome(t *testing.T, rights []acl.Entry) string {
	var records []meta.Record
	for i, name := range []string{"a", "b", "c"} {
		records = append(records, meta.TopicRecord{Name: name, ID: meta.UUID{byte(i + 1)}})
	}
	img, _, err := meta.Empty().With(records)
	assert.NoError(t, err)

	req := e.key.Request()
	e.decode(t, e.request, req)
	refused, finish := Check(rightsOf(rights...), img, req)
	if refused != nil {
		return "refused: " + outline(reflect.ValueOf(refused))
	}

	resp := req.ResponseKind()
	e.decode(t, cmp.Or(e.handled, "{}"), resp)
	if finish != nil {
		finish(resp)
	}
	if deleted, ok := resp.(*kmsg.DeleteTopicsResponse); ok { // Its order is random.
		slices.SortFunc(deleted.Topics, func(a, b kmsg.DeleteTopicsResponseTopic) int {
			return cmp.Compare(outline(reflect.ValueOf(a)), outline(reflect.ValueOf(b)))
		})
	}
	return strings.TrimSpace(outline(reflect.ValueOf(req)) + " -> " + outline(reflect.ValueOf(resp)))
}

func (e exchange) decode(t *testing.T, text string, into any) {
	d := json.NewDecoder(strings.NewReader(text))
	d.DisallowUnknownFields()
	if err := d.Decode(into); err != nil {
		t.Fatalf("%s %s: %v", e.key.Name(), text, err)
	}
}

// outline lists the names, topic ids and errors of a message, in the order of its fields. TOPIC! stands for
// TOPIC_AUTHORIZATION_FAILED, and likewise for the other resources.
func outline(v reflect.Value) string {
	var words []string
	switch v.Kind() {
	case reflect.String:
		return v.String()
	case reflect.Pointer:
		return outline(v.Elem())
	case reflect.Array:
		if !v.IsZero() {
			return fmt.Sprint("#", v.Index(0).Uint())
		}
	case reflect.Slice:
		for i := range v.Len() {
			words = append(words, outline(v.Index(i)))
		}
	case reflect.Struct:
		for i := range v.NumField() {
			switch name := v.Type().Field(i).Name; {
			case strings.HasSuffix(name, "ErrorCode") && v.Field(i).Int() != 0:
				code := kerr.TypedErrorForCode(int16(v.Field(i).Int()))
				words = append(words, strings.Replace(code.Message, "_AUTHORIZATION_FAILED", "!", 1))
			case name != "ErrorMessage":
				words = append(words, outline(v.Field(i)))
			}
		}
	}
	return strings.Join(strings.Fields(strings.Join(words, " ")), " ")
}

// The topics a and b, each with one partition in the two forms that requests have.
const (
	withStructs = `"Topics":[{"Topic":"a","Partitions":[{}]},{"Topic":"b","Partitions":[{}]}]`
	withNumbers = `"Topics":[{"Topic":"a","Partitions":[0]},{"Topic":"b","Partitions":[0]}]`
	withIDs     = `"Topics":[{"TopicID":[1],"Partitions":[{}]},{"TopicID":[2],"Partitions":[{}]},{"TopicID":[9],"Partitions":[{}]}]`
)

func TestRequestsAboutTopics(t *testing.T) {
	checkExchanges(t, []exchange{
		{"", kmsg.ListOffsets, has(onTopic(acl.Describe, "a")), `{` + withStructs + `}`, "", "a -> b TOPIC!"},
		{"of a client", kmsg.OffsetForLeaderEpoch, has(onTopic(acl.Describe, "a")), `{` + withStructs + `}`, "", "a -> b TOPIC!"},
		{"of a broker", kmsg.OffsetForLeaderEpoch, has(onWholeCluster(acl.ClusterAction)), `{` + withStructs + `}`, "", "a b ->"},
		{"", kmsg.DeleteRecords, has(onTopic(acl.Delete, "a")), `{` + withStructs + `}`, "", "a -> b TOPIC!"},
		{"", kmsg.DescribeProducers, has(onTopic(acl.Read, "a")), `{` + withNumbers + `}`, "", "a -> b TOPIC!"},
		{"with an invalid name", kmsg.DescribeProducers, nil, `{"Topics":[{"Topic":"a/b"}]}`, "", "a/b ->"},
		{"", kmsg.CreatePartitions, has(onTopic(acl.Alter, "a")), `{"Topics":[{"Topic":"a"},{"Topic":"b"}]}`, "", "a -> b TOPIC!"},
		{"with a repeated name", kmsg.CreatePartitions, nil, `{"Topics":[{"Topic":"b"},{"Topic":"b"}]}`, "", "b b ->"},

		{"by name", kmsg.CreateTopics, has(onTopic(acl.Create, "d")), `{"Topics":[{"Topic":"d"},{"Topic":"e"}]}`, "", "d -> e TOPIC!"},
		{"with a repeated name", kmsg.CreateTopics, nil, `{"Topics":[{"Topic":"d"},{"Topic":"d"}]}`, "", "d d ->"},
		{"hides settings", kmsg.CreateTopics, has(onWholeCluster(acl.Create), onTopic(acl.DescribeConfigs, "d")), `{"Topics":[{"Topic":"d"},{"Topic":"e"}]}`, `{"Topics":[{"Topic":"d","Configs":[{"Name":"shown"}]},{"Topic":"e","Configs":[{"Name":"hidden"}]}]}`, "d e -> d shown e TOPIC!"},

		{"of an administrator", kmsg.DeleteTopics, has(onWholeCluster(acl.Delete)), `{"TopicNames":["a","gone"]}`, "", "a gone ->"},
		{"by name", kmsg.DeleteTopics, has(onTopic(acl.Delete, "a")), `{"TopicNames":["a","b"]}`, "", "a -> b TOPIC!"},
		{"tells whether a topic exists only to those who may describe it", kmsg.DeleteTopics, has(onTopic(acl.Describe, "gone")), `{"Topics":[{"Topic":"gone"},{"Topic":"unseen"}]}`, "", "gone -> unseen TOPIC!"},
		{"tells the name of an id only to those who may describe it", kmsg.DeleteTopics, has(onTopic(acl.Delete, "a"), onTopic(acl.Describe, "b")), `{"Topics":[{"TopicID":[1]},{"TopicID":[2]},{"TopicID":[3]},{"TopicID":[9]}]}`, "", "#1 #9 -> #3 TOPIC! b #2 TOPIC!"},
		{"leaves invalid entries to the controller", kmsg.DeleteTopics, nil, `{"Topics":[{"Topic":"a","TopicID":[1]},{"TopicID":[2]},{"TopicID":[2]}]}`, "", "a #1 #2 #2 ->"},
	})
}

func TestRequestsAboutSettings(t *testing.T) {
	const resources = `{"Resources":[{"ResourceType":"TOPIC","ResourceName":"a"},{"ResourceType":"TOPIC","ResourceName":"b"},` +
		`{"ResourceType":"GROUP_CONFIG","ResourceName":"g"},{"ResourceType":"GROUP_CONFIG","ResourceName":"h"},` +
		`{"ResourceType":"BROKER","ResourceName":"1"}]}`
	const logger = `{"Resources":[{"ResourceType":"BROKER_LOGGER","ResourceName":"1"},{"ResourceType":"BROKER","ResourceName":"2"}]}`

	exchanges := []exchange{
		{"of loggers", kmsg.IncrementalAlterConfigs, has(onWholeCluster(acl.ClusterAction)), logger, "", "1 -> CLUSTER! 2"},
	}
	for key, op := range map[kmsg.Key]acl.Operation{
		kmsg.DescribeConfigs: acl.DescribeConfigs, kmsg.AlterConfigs: acl.AlterConfigs, kmsg.IncrementalAlterConfigs: acl.AlterConfigs,
	} {
		exchanges = append(exchanges,
			exchange{"by name", key, has(onTopic(op, "a"), onGroup(op)), resources, "", "a g -> TOPIC! b GROUP! h CLUSTER! 1"},
			exchange{"on the cluster", key, has(onWholeCluster(op)), resources, "", "1 -> TOPIC! a TOPIC! b GROUP! g GROUP! h"})
	}
	checkExchanges(t, exchanges)
}

func TestRequestsOfMembers(t *testing.T) {
	reader := has(onGroup(acl.Read), onTopic(acl.Describe, "a"))
	topology := func(part string) string { return `{"Group":"g","Topology":{"Subtopologies":[{` + part + `}]}}` }
	exchanges := []exchange{
		{"without its protocol", kmsg.SyncGroup, nil, `{"Version":5,"Group":"g"}`, "", "refused: INCONSISTENT_GROUP_PROTOCOL"},
		{"", kmsg.ConsumerGroupHeartbeat, reader, `{"Group":"g","SubscribedTopicNames":["a"]}`, "", "g a ->"},
		{"with a hidden topic", kmsg.ConsumerGroupHeartbeat, reader[:1], `{"Group":"g","SubscribedTopicNames":["b"]}`, "", "refused: TOPIC!"},
		{"", kmsg.ShareGroupHeartbeat, reader, `{"GroupID":"g","SubscribedTopicNames":["a"]}`, "", "g a ->"},
		{"with a hidden topic", kmsg.ShareGroupHeartbeat, reader[:1], `{"GroupID":"g","SubscribedTopicNames":["b"]}`, "", "refused: TOPIC!"},
		{"with a source", kmsg.StreamsGroupHeartbeat, reader, topology(`"SourceTopics":["a"]`), "", "g a ->"},
		{"with a sink", kmsg.StreamsGroupHeartbeat, reader, topology(`"RepartitionSinkTopics":["a"]`), "", "g a ->"},
		{"with a repartition topic", kmsg.StreamsGroupHeartbeat, reader, topology(`"RepartitionSourceTopics":[{"Topic":"a"}]`), "", "g a ->"},
		{"with a changelog", kmsg.StreamsGroupHeartbeat, reader, topology(`"StateChangelogTopics":[{"Topic":"a"}]`), "", "g a ->"},
	}
	for _, key := range []kmsg.Key{
		kmsg.JoinGroup, kmsg.SyncGroup, kmsg.Heartbeat, kmsg.LeaveGroup, kmsg.ConsumerGroupHeartbeat, kmsg.StreamsGroupHeartbeat,
		kmsg.StreamsGroupTopologyDescriptionUpdate,
	} {
		exchanges = append(exchanges,
			exchange{"in its group", key, reader[:1], `{"Group":"g"}`, "", "g ->"},
			exchange{"in another group", key, nil, `{"Group":"h"}`, "", "refused: GROUP!"})
	}
	checkExchanges(t, exchanges)
}

func TestRequestsAboutGroups(t *testing.T) {
	viewer := has(onGroup(acl.Describe), onTopic(acl.Describe, "a"))
	const assigned, hidden = `{"TopicPartitions":[{"Topic":"a"}]}`, `{"TopicPartitions":[{"Topic":"b"}]}`
	checkExchanges(t, []exchange{
		{"", kmsg.DescribeGroups, viewer[:1], `{"Groups":["g","h"]}`, "", "g -> GROUP! h"},
		{"by name", kmsg.ListGroups, viewer[:1], `{}`, `{"Groups":[{"Group":"g"},{"Group":"h"}]}`, "-> g"},
		{"on the cluster", kmsg.ListGroups, has(onWholeCluster(acl.Describe)), `{}`, `{"Groups":[{"Group":"g"},{"Group":"h"}]}`, "-> g h"},
		{"", kmsg.DeleteGroups, has(onGroup(acl.Delete)), `{"Groups":["h","g","h"]}`, "", "g -> h GROUP!"},

		{"", kmsg.ConsumerGroupDescribe, viewer, `{"Groups":["g","h"]}`, `{"Groups":[{"Group":"g","Members":[{"Assignment":` + assigned + `}]}]}`, "g -> g a GROUP! h"},
		{"with a hidden target", kmsg.ConsumerGroupDescribe, viewer[:1], `{"Groups":["g"]}`, `{"Groups":[{"Group":"g","Members":[{"MemberID":"m","TargetAssignment":` + hidden + `}]}]}`, "g -> TOPIC! g"},
		{"", kmsg.ShareGroupDescribe, viewer, `{"GroupIDs":["g","h"]}`, `{"Groups":[{"GroupID":"g","Members":[{"Assignment":` + assigned + `}]}]}`, "g -> g a GROUP! h"},
		{"", kmsg.StreamsGroupDescribe, viewer, `{"Groups":["g","h"]}`, `{"Groups":[{"Group":"g","Topology":{"Subtopologies":[{"SourceTopics":["a"]}]}}]}`, "g -> g a GROUP! h"},

		{"of a group", kmsg.FindCoordinator, viewer[:1], `{"Version":3,"CoordinatorKey":"g"}`, "", "g ->"},
		{"of another group", kmsg.FindCoordinator, nil, `{"Version":3,"CoordinatorKey":"h"}`, "", "refused: GROUP!"},
		{"of groups", kmsg.FindCoordinator, viewer[:1], `{"Version":4,"CoordinatorKeys":["g","h"]}`, "", "g -> h GROUP!"},
		{"of transactions", kmsg.FindCoordinator, has(onTransaction(acl.Describe)), `{"Version":4,"CoordinatorType":1,"CoordinatorKeys":["x","y"]}`, "", "x -> y TRANSACTIONAL_ID!"},
		{"of a share", kmsg.FindCoordinator, has(onWholeCluster(acl.ClusterAction)), `{"Version":6,"CoordinatorType":2,"CoordinatorKeys":["k"]}`, "", "k ->"},
		{"of a share for a client", kmsg.FindCoordinator, nil, `{"Version":6,"CoordinatorType":2,"CoordinatorKeys":["k"]}`, "", "refused: k CLUSTER!"},
		{"of an unknown type", kmsg.FindCoordinator, nil, `{"Version":3,"CoordinatorType":9}`, "", "refused: CLUSTER!"},
	})
}

func TestRequestsAboutOffsets(t *testing.T) {
	reader := has(onGroup(acl.Read), onTopic(acl.Read, "a"))
	viewer := has(onGroup(acl.Describe), onTopic(acl.Describe, "a"))
	remover := has(onGroup(acl.Delete), onTopic(acl.Read, "a"))
	const both = `"Topics":[{"Topic":"a"},{"Topic":"b"}]`
	checkExchanges(t, []exchange{
		{"by name", kmsg.OffsetCommit, reader, `{"Group":"g",` + withStructs + `}`, "", "g a -> b TOPIC!"},
		{"by id", kmsg.OffsetCommit, reader, `{"Version":10,"Group":"g",` + withIDs + `}`, "", "g a #1 -> #9 UNKNOWN_TOPIC_ID b #2 TOPIC!"},
		{"takes no name beside an id", kmsg.OffsetCommit, reader[:1], `{"Version":10,"Group":"g","Topics":[{"Topic":"a","TopicID":[2],"Partitions":[{}]}]}`, "", "g -> b #2 TOPIC!"},
		{"in another group", kmsg.OffsetCommit, nil, `{"Group":"h",` + withStructs + `}`, "", "refused: a GROUP! b GROUP!"},

		{"of one group", kmsg.OffsetFetch, viewer, `{"Version":7,"Group":"g",` + withNumbers + `}`, "", "g a -> b TOPIC!"},
		{"of all topics", kmsg.OffsetFetch, viewer, `{"Version":7,"Group":"g"}`, `{` + both + `}`, "g -> a"},
		{"that fails", kmsg.OffsetFetch, viewer[:1], `{"Version":7,"Group":"g",` + withNumbers + `}`, `{"ErrorCode":16}`, "g -> NOT_COORDINATOR"},
		{"without a field for the error", kmsg.OffsetFetch, nil, `{"Version":1,"Group":"h",` + withNumbers + `}`, "", "refused: a GROUP! b GROUP! GROUP!"},
		{"of several groups", kmsg.OffsetFetch, viewer, `{"Version":8,"Groups":[{"Group":"g",` + withNumbers + `},{"Group":"h"}]}`, `{"Groups":[{"Group":"g"}]}`, "g a -> g b TOPIC! h GROUP!"},
		{"of all topics of several groups", kmsg.OffsetFetch, viewer, `{"Version":8,"Groups":[{"Group":"g"}]}`, `{"Groups":[{"Group":"g",` + both + `}]}`, "g -> g a"},
		{"of an unknown id", kmsg.OffsetFetch, viewer[:1], `{"Version":10,"Groups":[{"Group":"g","Topics":[{"TopicID":[9],"Partitions":[0]}]}]}`, `{"Groups":[{"Group":"g"}]}`, "g -> g #9 UNKNOWN_TOPIC_ID"},

		{"", kmsg.OffsetDelete, remover, `{"Group":"g",` + withStructs + `}`, "", "g a -> b TOPIC!"},
		{"that fails", kmsg.OffsetDelete, remover[:1], `{"Group":"g",` + withStructs + `}`, `{"ErrorCode":16}`, "g -> NOT_COORDINATOR"},

		{"by name", kmsg.DescribeShareGroupOffsets, viewer, `{"Groups":[{"GroupID":"g",` + withNumbers + `},{"GroupID":"h"}]}`, `{"Groups":[{"GroupID":"g"}]}`, "g a -> g b TOPIC! h GROUP!"},
		{"of all topics", kmsg.DescribeShareGroupOffsets, viewer, `{"Groups":[{"GroupID":"g"}]}`, `{"Groups":[{"GroupID":"g",` + both + `}]}`, "g -> g a"},
		{"", kmsg.AlterShareGroupOffsets, reader, `{"GroupID":"g",` + withStructs + `}`, "", "g a -> b TOPIC!"},
		{"", kmsg.DeleteShareGroupOffsets, remover, `{"GroupID":"g",` + both + `}`, "", "g a -> b TOPIC!"},
	})
}

func TestRequestsAboutTransactions(t *testing.T) {
	writer := has(onTransaction(acl.Write), onGroup(acl.Read), onTopic(acl.Read, "a"))
	const markers = `{"Markers":[{` + withNumbers + `}]}`
	checkExchanges(t, []exchange{
		{"with an id", kmsg.InitProducerID, writer[:1], `{"TransactionalID":"x"}`, "", "x ->"},
		{"of a writer", kmsg.InitProducerID, has(onTopic(acl.Write, "a")), `{}`, "", "->"},
		{"by the old right", kmsg.InitProducerID, has(onWholeCluster(acl.IdempotentWrite)), `{}`, "", "->"},
		{"without a right", kmsg.InitProducerID, nil, `{}`, "", "refused: CLUSTER!"},
		{"of a client", kmsg.AddPartitionsToTxn, writer[:1], `{"Version":3,"TransactionalID":"x"}`, "", "x ->"},
		{"of another client", kmsg.AddPartitionsToTxn, nil, `{"Version":3,"TransactionalID":"y",` + withNumbers + `}`, "", "refused: TRANSACTIONAL_ID! a TRANSACTIONAL_ID! b TRANSACTIONAL_ID!"},
		{"of a broker", kmsg.AddPartitionsToTxn, has(onWholeCluster(acl.ClusterAction)), `{"Version":4}`, "", "->"},
		{"", kmsg.AddOffsetsToTxn, writer[:2], `{"TransactionalID":"x","Group":"g"}`, "", "x g ->"},
		{"", kmsg.EndTxn, writer[:1], `{"TransactionalID":"x"}`, "", "x ->"},
		{"by name", kmsg.TxnOffsetCommit, writer, `{"TransactionalID":"x","Group":"g",` + withStructs + `}`, "", "x g a -> b TOPIC!"},
		{"by id", kmsg.TxnOffsetCommit, writer, `{"Version":6,"TransactionalID":"x","Group":"g",` + withIDs + `}`, "", "x g a #1 -> #9 UNKNOWN_TOPIC_ID b #2 TOPIC!"},
		{"of an administrator", kmsg.WriteTxnMarkers, has(onWholeCluster(acl.Alter)), markers, "", "a b ->"},
		{"of a broker", kmsg.WriteTxnMarkers, has(onWholeCluster(acl.ClusterAction)), markers, "", "a b ->"},
		{"of a client", kmsg.WriteTxnMarkers, nil, markers, "", "refused: a CLUSTER! b CLUSTER!"},
		{"", kmsg.DescribeTransactions, has(onTransaction(acl.Describe), onTopic(acl.Describe, "a")), `{"TransactionalIDs":["x","y"]}`, `{"TransactionStates":[{"TransactionalID":"x",` + withNumbers + `}]}`, "x -> x a TRANSACTIONAL_ID! y"},
		{"", kmsg.ListTransactions, has(onTransaction(acl.Describe)), `{}`, `{"TransactionStates":[{"TransactionalID":"x"},{"TransactionalID":"y"}]}`, "-> x"},
	})
}

// A client that reads only the elements of a response must find the refusal there.
func TestRefusalOfTheWholeIsInEachElement(t *testing.T) {
	checkExchanges(t, []exchange{
		{"", kmsg.CreateACLs, nil, `{"Creations":[{},{}]}`, "", "refused: CLUSTER! CLUSTER!"},
		{"", kmsg.DeleteACLs, nil, `{"Filters":[{},{}]}`, "", "refused: CLUSTER! CLUSTER!"},
		{"", kmsg.AlterClientQuotas, nil, `{"Entries":[{"Entity":[{"Type":"user","Name":"bob"}]}]}`, "", "refused: CLUSTER! user bob"},
		{"", kmsg.AlterUserSCRAMCredentials, nil, `{"Deletions":[{"Name":"bob"}],"Upsertions":[{"Name":"bob"},{"Name":"ann"}]}`, "", "refused: ann CLUSTER! bob CLUSTER!"},
		{"", kmsg.AlterReplicaLogDirs, nil, `{"Dirs":[{` + withNumbers + `}]}`, "", "refused: a CLUSTER! b CLUSTER!"},
		{"", kmsg.ElectLeaders, nil, `{` + withNumbers + `}`, "", "refused: CLUSTER! a CLUSTER! b CLUSTER!"},
		{"", kmsg.AlterPartitionAssignments, nil, `{` + withStructs + `}`, "", "refused: CLUSTER! a CLUSTER! b CLUSTER!"},
		{"of an administrator", kmsg.CreateACLs, has(onWholeCluster(acl.Alter)), `{}`, "", "->"},
	})
}

func TestOurOwnFieldsOfListsNeedTheCluster(t *testing.T) {
	t.Parallel()
	for want, rights := range [][]acl.Entry{has(onGroup(acl.Describe), onTransaction(acl.Describe)), has(onWholeCluster(acl.Describe))} {
		groups, transactions := kmsg.NewPtrListGroupsRequest(), kmsg.NewPtrListTransactionsRequest()
		groups.UnknownTags.Set(10_000, nil)
		transactions.UnknownTags.Set(10_000, nil)
		Check(rightsOf(rights...), meta.Empty(), groups)
		Check(rightsOf(rights...), meta.Empty(), transactions)

		assert.Equal(t, "the tags of ListGroups with a right to "+rights[0].Name, groups.UnknownTags.Len(), want)
		assert.Equal(t, "the tags of ListTransactions with a right to "+rights[0].Name, transactions.UnknownTags.Len(), want)
	}
}

func TestAnyUserMayAskWhereGroupsBeginInAddedPartitions(t *testing.T) {
	t.Parallel()
	q := kmsg.NewPtrListGroupsRequest()
	q.UnknownTags.Set(10_000, nil)
	q.UnknownTags.Set(extension.TagAddedPartitions, nil)
	Check(rightsOf(), meta.Empty(), q)

	assert.Equal(t, "the question is passed on", extension.Has(&q.UnknownTags, extension.TagAddedPartitions), true)
	assert.Equal(t, "the number of tags", q.UnknownTags.Len(), 1)
}

func TestBrokerChecksWhatItDoesMoreThanForward(t *testing.T) {
	t.Parallel()
	tagged := kmsg.NewPtrCreateTopicsRequest()
	tagged.UnknownTags.Set(10_000, nil)
	for name, c := range map[string]struct {
		req  kmsg.Request
		want bool
	}{
		"a creation":                {kmsg.NewPtrCreateTopicsRequest(), true},
		"a creation with a tag":     {tagged, false},
		"a request for the broker":  {kmsg.NewPtrListOffsetsRequest(), false},
		"the settings of a topic":   {&kmsg.AlterConfigsRequest{Resources: []kmsg.AlterConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeTopic}}}, true},
		"the settings of a broker":  {&kmsg.AlterConfigsRequest{Resources: []kmsg.AlterConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeBroker}}}, false},
		"a setting of a group":      {&kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeGroupConfig}}}, true},
		"a setting of unknown type": {&kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{{ResourceType: 99}}}, false},
	} {
		assert.Equal(t, name+" is only forwarded", OnlyForwarded(c.req), c.want)
	}
}
