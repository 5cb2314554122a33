// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/testing/assert"
)

// The job is larger than max.message.bytes, and fits the queue only because it is compressed.
func TestAQueueKeepsALargeJobThatFails(t *testing.T) {
	t.Parallel()
	r := newShareRig(t)
	r.expect("topic create mails --queue mailers -c max.message.bytes=2000",
		"0: created the dead-letter topic dlq.mails .* retention.ms=-1 configured the share group mailers .*copy.record.enable=true .* "+
			"created mails with 1 partition gregor.retention.finished.ms=86400000 gregor.retention.groups=mailers max.message.bytes=2000$")
	job := strings.Repeat("x", 10_000)
	r.produce(r.client(kgo.ProducerBatchCompression(kgo.ZstdCompression())), "mails", job)

	worker := r.client(kgo.ShareGroup("mailers"), kgo.ConsumeTopics("mails"))
	worker.PollFetches(r.ctx).Records()[0].Ack(kgo.AckReject)
	assert.NoError(t, worker.FlushAcks(r.ctx))
	r.await("consume dlq.mails", "0: x+$")

	r.expect("topic create mails --queue mailers", "1: .*exists")
	r.expect("topic create mails --queue mailers --if-not-exists", "0: mails exists already, and is left as it is$")
	r.expect("topic create letters --queue mailers --json", `0: .*"dead_letter_topic": "dlq.mails"`)
}

func TestARefusedQueueChangesNothing(t *testing.T) {
	t.Parallel()
	r := newShareRig(t)
	r.produce(r.client(), "jobs", "a")
	r.expect("consume jobs -g readers -n 1", "0: a$")
	r.expect("config set group:late share.auto.offset.reset=latest errors.deadletterqueue.copy.record.enable=false", "0: ")
	r.await("config show group:late", "0: .*latest")
	r.Topic("dlq.old", 1)
	for line, want := range map[string]string{
		"a b --queue w":                         "2: .* one topic",
		"a --queue w --like jobs":               "2: .* cannot be used together",
		"a --queue w -c retention.bytes=1GiB":   "2: .* deletes unfinished jobs",
		"a --queue w -c cleanup.policy=compact": "1: .* cannot be compacted",
		"a --queue w -r 2":                      "1: ",
		strings.Repeat("a", 248) + " --queue w": "1: ",
		"a --queue readers":                     "1: .* is a classic group",
		"a --queue late":                        "1: .* nothing was changed.* share.auto.offset.reset=latest.*copy.record.enable=false",
		"old --queue w":                         "1: .* nothing was changed.* dlq.old has retention.ms=",
		"jobs --queue w":                        "1: .*exists",
		"jobs --queue w --if-not-exists":        "0: .* can lose jobs: .* does not name w .* no dead-letter topic with copies",
	} {
		r.expect("topic create "+line, want)
	}
	topics := assert.Must(kadm.NewClient(r.client()).ListTopics(r.ctx))
	assert.Equal(t, "the topics", topics.Names(), []string{"dlq.old", "jobs"})
	r.expect("export", "0: .* includes them: late$")
}

func TestAnInterruptedQueueIsCompleted(t *testing.T) {
	t.Parallel()
	r := newShareRig(t)
	r.expect("topic create mails --queue mailers", "0: ")
	assert.NoError(t, assert.Must(kadm.NewClient(r.client()).DeleteTopics(r.ctx, "mails")).Error())
	r.expect("topic create mails --queue mailers", "0: kept the dead-letter topic dlq.mails .* created mails")
}

func TestDeadLettersWithoutCopiesGetAWarning(t *testing.T) {
	t.Parallel()
	r := newShareRig(t)
	r.Topic("dlq.jobs", 1, "errors.deadletterqueue.group.enable=true")
	const warning = ".* The dead letters of group workers have no copies. A failed job of jobs is deleted.* config set group:workers"
	const copies = "errors.deadletterqueue.copy.record.enable"
	r.expect("config set jobs gregor.retention.groups=workers", "0: ")
	r.expect("config set group:workers errors.deadletterqueue.topic.name=dlq.jobs", "0: changed group:workers$")
	r.await("config set jobs gregor.retention.finished.ms=1h --dry-run", "0: "+warning)
	r.expect("config set jobs gregor.retention.finished.ms=1h", "0: "+warning)
	r.await("doctor", warning)
	r.expect("topic create mails -c gregor.retention.groups=workers -c gregor.retention.finished.ms=1h", "0: .* have no copies")

	r.expect("config set group:workers "+copies+"=true", "0: changed group:workers$")
	r.expect("config set group:workers --dry-run --unset "+copies, "0: .* have no copies")
	r.expect("kafka-configs --alter --entity-type groups --entity-name workers --delete-config "+copies, "0: .* have no copies")
}

func TestDeletingAGroupThatATopicWaitsForGetsAWarning(t *testing.T) {
	t.Parallel()
	r := newShareRig(t)
	r.Topic("mails", 1, "gregor.retention.groups=w")
	for line, share := range map[string]string{
		"group delete w --dry-run": "", "group delete w": "", "group delete-offsets w --topic mails": "",
		"kafka-consumer-groups --delete --group w": "", "kafka-consumer-groups --delete-offsets --group w --topic mails": "",
		"kafka-share-groups --delete --group w": " --share", "kafka-share-groups --delete-offsets --group w --topic mails": " --share",
	} {
		r.expect("group seek w --topic mails --to start --execute"+share, "0: ")
		r.expect(line, "0: .* The retention of mails waits for group w")
		r.run("group delete w")
	}
	r.expect("group seek other --topic mails --to start --execute", "0: ")
	r.expect("group delete other", "0: deleted other$")
}

func TestTopicShowTellsOfAnOffsetThatRetentionCannotUse(t *testing.T) {
	t.Parallel()
	r := newGroupRig(t, "offsets.topic.num.partitions=1", "log.retention.check.interval.ms=100")
	r.Topic("jobs", 1, "gregor.retention.groups=audit,workers")
	r.produce(r.client(), "jobs", "a", "b")
	commit := func(epoch int32) {
		offsets := kadm.Offsets{}
		offsets.AddOffset("jobs", 0, 2, epoch)
		assert.NoError(t, kadm.NewClient(r.client()).CommitAllOffsets(r.ctx, "audit", offsets))
	}
	commit(7)
	r.await("topic show jobs", "0: .* audit, whose position the brokers cannot use.* held 2 records")
	commit(0)
	r.await("topic show jobs", "0: .* audit, which holds no records retention waits for: workers")

	r.await("doctor", ".* waits for group workers.* just start its workers")
	assert.Equal(t, "doctor advises a seek", strings.Contains(r.run("doctor"), "group seek"), false)
}

// Only a run that finds the dead-letter topic reads its replicas, so the first run must ask for the same rights.
func TestAQueueIsNotBegunWithoutTheRightsToCompleteIt(t *testing.T) {
	t.Parallel()
	r := newGroupRig(t, append([]string{"offsets.topic.num.partitions=1"}, openACLs...)...)
	r.expect("acl add ANONYMOUS create describe-configs --topic dlq.mails", "0: ")
	r.expect("topic create mails --queue mailers", "1: .*dlq.mails.* needs Describe")
	r.expect("acl add ANONYMOUS describe --topic dlq.mails", "0: ")
	r.expect("topic create mails --queue mailers", "0: created the dead-letter topic")
}
