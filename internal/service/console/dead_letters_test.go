// SPDX-License-Identifier: Apache-2.0

package console

import (
	"fmt"
	"net/http"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/brokertest"
	"gregor/internal/client"
	"gregor/internal/client/admin"
	"gregor/internal/client/deadletters"
	"gregor/internal/config/dlq"
	"gregor/internal/protocol/shareheader"
	"gregor/internal/testing/assert"
)

var smallShareState = brokertest.Override("share.coordinator.state.topic.num.partitions=1")

// failJobs gives the share group workers the topic jobs, and a dead letter in dlq.jobs for each value.
func (f *fixture) failJobs(values ...string) {
	f.t.Helper()
	for _, topic := range []string{"jobs", "dlq.jobs"} {
		_, err := f.admin.CreateTopic(f.t.Context(), 1, 1, nil, topic)
		f.check(err)
	}
	f.check(admin.SetOffsets(f.t.Context(), f.client, "workers", true, map[client.TopicPartition]int64{{Topic: "jobs"}: 0}))
	setting := kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: dlq.GroupTopic, Value: new("dlq.jobs")}
	req := &kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: "workers",
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{setting},
	}}}
	_, err := req.RequestWith(f.t.Context(), f.client)
	f.check(err)

	for _, value := range values {
		letter := &kgo.Record{Topic: "dlq.jobs", Value: []byte(value)}
		for name, text := range map[string]string{
			shareheader.Group: "workers", shareheader.Topic: "jobs", shareheader.Partition: "0", shareheader.Offset: "0",
			shareheader.Copied: "true",
		} {
			letter.Headers = append(letter.Headers, kgo.RecordHeader{Key: name, Value: []byte(text)})
		}
		f.write(f.client, letter)
	}
}

// leftForRedrive returns how many records gregor group redrive would send.
func (f *fixture) leftForRedrive() int {
	job := &deadletters.Redrive{Group: "workers"}
	f.check(job.Prepare(f.t.Context(), f.client))
	return assert.Must(job.Count(f.t.Context(), f.client)).Total
}

func letterAt(offset int, again bool) string {
	return fmt.Sprintf(`{"at":{"topic":"dlq.jobs","offset":"%d"},"again":%t}`, offset, again)
}

func TestADeadLetterIsSentBackOnce(t *testing.T) {
	t.Parallel()
	f := startFixture(t, smallShareState)
	f.failJobs("a", "b", "c")
	f.produce("dlq.jobs", "no dead letter")
	v := f.visit().withChanges()
	const workers = `{"group":"workers"}`
	v.await("dead-letters", workers, `"topic":"dlq.jobs"`, `"waiting":"4"`)
	v.call("dead-letters", `{"group":"other"}`, `"topic":""`)

	v.call("dead-letter/send", letterAt(1, false), "appended to jobs, partition 0", "group redrive workers --from dlq.jobs --offset 0:1 --execute")
	assert.Equal(t, "left after the plan", f.leftForRedrive(), 3)
	v.call("dead-letter/send?apply", letterAt(1, false))
	assert.Equal(t, "left after the click", f.leftForRedrive(), 2)
	v.await("dead-letters", workers, `"waiting":"3"`)
	v.call("record", `{"topic":"jobs"}`, `"text":"b"`, `"deadLetter":null`)

	v.call("dead-letter/send", letterAt(1, false), "Nothing will be sent")
	v.call("dead-letter/send", letterAt(1, true), "may run twice", "--again")
	v.expect(http.StatusBadRequest, "dead-letter/send", letterAt(3, false), "no dead-letter record")
}

func TestSendingBackNeedsTheRightsOfARedrive(t *testing.T) {
	t.Parallel()
	f := startSecured(t, smallShareState)
	f.failJobs("a")
	v := f.logIn("operator").withChanges()
	f.grant("operator", kmsg.ACLOperationRead, kmsg.ACLResourceTypeTopic, "dlq.jobs")
	f.grant("operator", kmsg.ACLOperationWrite, kmsg.ACLResourceTypeTopic, "jobs")
	f.grant("operator", kmsg.ACLOperationDescribe, kmsg.ACLResourceTypeGroup, "workers")
	f.grant("operator", kmsg.ACLOperationDescribeConfigs, kmsg.ACLResourceTypeGroup, "workers")
	v.await("dead-letters", `{"group":"workers"}`, `"topic":"dlq.jobs"`, `"waiting":"-1"`)
	v.expect(http.StatusForbidden, "dead-letter/send?apply", letterAt(0, false), "workers.redrive")

	f.grant("operator", kmsg.ACLOperationRead, kmsg.ACLResourceTypeGroup, "workers.redrive")
	v.await("dead-letter/send", letterAt(0, false), "appended to jobs")
	v.call("dead-letter/send?apply", letterAt(0, false))
	assert.Equal(t, "left after the click", f.leftForRedrive(), 0)
}
