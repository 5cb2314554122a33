// SPDX-License-Identifier: Apache-2.0

package dump

import (
	"encoding/base64"
	"strconv"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/cli/kafka/java"
)

// recordType returns the number with which the key of a coordinator's record begins.
func recordType(key []byte) int16 { return (&kbin.Reader{Src: key}).Int16() }

// offsetRecord returns the fields of a committed offset. The value is nil for a tombstone.
func offsetRecord(rawKey, rawValue []byte) (key, value any, err error) {
	k := kmsg.NewOffsetCommitKey()
	if err := k.ReadFrom(rawKey); err != nil {
		return nil, nil, err
	}
	value, err = offsetValue(rawValue)
	return java.Object{{"group", k.Group}, {"topic", k.Topic}, {"partition", k.Partition}}, value, err
}

// classicGroupRecord returns the fields of a classic group. The value is nil for a tombstone.
func classicGroupRecord(rawKey, rawValue []byte) (key, value any, err error) {
	k := kmsg.NewGroupMetadataKey()
	if err := k.ReadFrom(rawKey); err != nil {
		return nil, nil, err
	}
	value, err = groupValue(rawValue)
	return java.Object{{"group", k.Group}}, value, err
}

// transactionRecord returns the fields of a transactional id's state. The value is nil for a tombstone.
func transactionRecord(rawKey, rawValue []byte) (key, value any, err error) {
	k := kmsg.NewTxnMetadataKey()
	if err := k.ReadFrom(rawKey); err != nil {
		return nil, nil, err
	}
	value, err = transactionValue(rawValue)
	return java.Object{{"transactionalId", k.TransactionalID}}, value, err
}

func offsetValue(b []byte) (any, error) {
	if b == nil {
		return nil, nil
	}
	v := kmsg.NewOffsetCommitValue()
	if err := v.ReadFrom(b); err != nil {
		return nil, err
	}
	o := java.Object{{"offset", v.Offset}}
	if v.Version >= 3 {
		o = append(o, java.Member{"leaderEpoch", v.LeaderEpoch})
	}
	o = append(o, java.Member{"metadata", v.Metadata}, java.Member{"commitTimestamp", v.CommitTimestamp})
	if v.Version == 1 {
		o = append(o, java.Member{"expireTimestamp", v.ExpireTimestamp})
	}
	if v.Version >= 4 && v.TopicID != [16]byte{} { // a tagged field: left out when it is zero
		o = append(o, java.Member{"topicId", java.UUIDText(v.TopicID)})
	}
	return o, nil
}

func groupValue(b []byte) (any, error) {
	if b == nil {
		return nil, nil
	}
	v := kmsg.NewGroupMetadataValue()
	if err := v.ReadFrom(b); err != nil {
		return nil, err
	}
	o := java.Object{{"protocolType", v.ProtocolType}, {"generation", v.Generation}, {"protocol", v.Protocol}, {"leader", v.Leader}}
	if v.Version >= 2 {
		o = append(o, java.Member{"currentStateTimestamp", v.CurrentStateTimestamp})
	}
	members := []any{}
	for _, m := range v.Members {
		x := java.Object{{"memberId", m.MemberID}}
		if v.Version >= 3 {
			x = append(x, java.Member{"groupInstanceId", m.InstanceID})
		}
		x = append(x, java.Member{"clientId", m.ClientID}, java.Member{"clientHost", m.ClientHost})
		if v.Version >= 1 {
			x = append(x, java.Member{"rebalanceTimeout", m.RebalanceTimeoutMillis})
		}
		x = append(x, java.Member{"sessionTimeout", m.SessionTimeoutMillis},
			java.Member{"subscription", base64.StdEncoding.EncodeToString(m.Subscription)},
			java.Member{"assignment", base64.StdEncoding.EncodeToString(m.Assignment)})
		members = append(members, x)
	}
	return append(o, java.Member{"members", members}), nil
}

func transactionValue(b []byte) (any, error) {
	if b == nil {
		return nil, nil
	}
	v := kmsg.NewTxnMetadataValue()
	if err := v.ReadFrom(b); err != nil {
		return nil, err
	}
	data := java.Object{{"producerId", v.ProducerID}}
	if v.PreviousProducerID != -1 {
		data = append(data, java.Member{"previousProducerId", v.PreviousProducerID})
	}
	if v.NextProducerID != -1 {
		data = append(data, java.Member{"nextProducerId", v.NextProducerID})
	}
	data = append(data, java.Member{"producerEpoch", v.ProducerEpoch})
	if v.NextProducerEpoch != -1 {
		data = append(data, java.Member{"nextProducerEpoch", v.NextProducerEpoch})
	}
	var parts any
	if v.Topics != nil {
		list := []any{}
		for _, t := range v.Topics {
			list = append(list, java.Object{{"topic", t.Topic}, {"partitionIds", t.Partitions}})
		}
		parts = list
	}
	data = append(data, java.Member{"transactionTimeoutMs", v.TimeoutMillis}, java.Member{"transactionStatus", stateName(v.State)},
		java.Member{"transactionPartitions", parts}, java.Member{"transactionLastUpdateTimestampMs", v.LastUpdateTimestamp},
		java.Member{"transactionStartTimestampMs", v.StartTimestamp})
	if v.ClientTransactionVersion != 0 {
		data = append(data, java.Member{"clientTransactionVersion", v.ClientTransactionVersion})
	}
	return data, nil
}

// stateName is the name of a transaction's state, or its number where there is none.
func stateName(state kmsg.TransactionState) string {
	if name := state.String(); name != "Unknown" {
		return name
	}
	return strconv.Itoa(int(state))
}
