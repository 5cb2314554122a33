// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/broker/brokertest"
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

func TestOnlyWorkersFinishTheJobsOfANewQueue(t *testing.T) {
	t.Parallel()
	r := newShareRig(t)
	r.expect("topic create mails --queue mailers", "0: .*gregor.share.schedule.enable=true share.isolation.level=read_committed")
	r.produce(r.client(), "mails", "a", "b", "c")
	r.expect("group list", "0: .* mailers Empty share 0 3 share$")

	const peek = "gregor consume mails --from group:mailers$"
	r.expect("consume mails -g mailers", "1: gregor: mailers is a share group.* add --share.*"+peek)
	r.expect("consume mails -g mailers --share -X enable.auto.commit=false", "2: .*"+peek)
	r.expect("consume mails -g mailers --share -n 1", "0: a$")
	r.expect("consume mails --from group:mailers", "0: b c$")
	r.expect("consume mails --from group:nobody", "1: .* no group nobody")
	r.expect("consume mails --from group:mailers -g other", "2: .* cannot be used with --group")

	r.await("group seek mailers --to end --execute", "0: .* mails 0 1 3 skips 2$")
	r.produce(r.client(), "mails", "d")
	r.expect("consume mails -g mailers --share", "0: d$")

	r.await("group delete mailers", "0: .* start the share group of a queue again")
	r.await("group list", "0: .* mailers Empty share 0 4 share$")
}

func TestASecondQueueAndAddedPartitionsGetStartOffsetsWhileWorkersRun(t *testing.T) {
	t.Parallel()
	r := newShareRig(t)
	r.expect("topic create mails --queue mailers", "0: ")
	r.produce(r.client(), "mails", "a")
	worker := r.client(kgo.ShareGroup("mailers"), kgo.ConsumeTopics("mails"))
	worker.PollFetches(r.ctx).Records()[0].Ack(kgo.AckAccept)
	assert.NoError(t, worker.FlushAcks(r.ctx))

	r.expect("topic create letters --queue mailers", "0: .*gregor.retention.groups=mailers$")
	r.produce(r.client(), "letters", "b", "c")
	r.expect("topic grow letters -p 2", "0: ")
	r.await("group show mailers", "0: .* letters 0 0 2 2 .* letters 1 0 0 0 .* mails 0 1 1 0 ")
}

func TestAnExistingTopicBecomesAQueueAtTheStartOfItsLog(t *testing.T) {
	t.Parallel()
	r := newShareRig(t)
	r.produce(r.client(), "jobs", "a", "b", "c")
	r.expect("topic trim jobs --before 2 --execute", "0: ")
	r.expect("config set group:workers errors.deadletterqueue.topic.name=dlq.jobs", "0: ")
	r.expect("config set jobs gregor.retention.groups=workers", "0: ")
	r.await("group show workers", "0: .* jobs 0 2 3 1 ")
}

func TestDeletingAndCopyingSayWhatBelongsToAQueue(t *testing.T) {
	t.Parallel()
	r := newShareRig(t)
	r.expect("topic create mails --queue mailers", "0: ")
	r.expect("topic delete dlq.mails --dry-run", "0: would delete dlq.mails with no records. The topic is in use as the dead-letter topic of mailers")
	r.expect("topic delete mails --dry-run", "0: .* have offsets in the topic.*: mailers")
	r.expect("topic delete jobs --dry-run", "0: .* No group reads the topic")

	const plain = "-c gregor.retention.groups= -c gregor.retention.finished.ms=-1"
	r.expect("topic copy mails archive", "0: .*warning: mails has gregor.retention.groups=mailers, .* in archive, .*"+plain)
	out := r.run("topic copy mails plain " + plain)
	assert.Equal(t, "success without a warning: "+out, strings.HasPrefix(out, "0:") && !strings.Contains(out, "warning"), true)
}

func TestRedriveOfSingleJobs(t *testing.T) {
	t.Parallel()
	r := newShareRig(t)
	r.expect("topic create mails --queue mailers", "0: ")
	r.produce(r.client(), "mails", "a", "b", "c", "d")
	r.expect("kafka-console-share-consumer --topic mails --group mailers --reject --max-messages 4", "0: a b c d Processed")
	r.await("group redrive mailers", "0: .* dlq.mails mails 0 4 ")
	r.produce(r.client(), "dlq.mails", "no dead letter")

	for _, step := range []struct{ flags, want string }{
		{"--offset x", "2: .* neither an offset"},
		{"--offset=", "2: .* is empty"},
		{"--offset 1 -n 1", "2: .* cannot be used together"},
		{"--again", "2: .* needs --offset"},
		{"--offset 2,5", "1: .* no record at offset 5"},
		{"--offset 1:0", "1: .* partition 1 of dlq.mails has no record"},
		{"--offset 4", "1: .* no dead-letter record of group mailers"},
		{"--offset 2,0:2", "0: .* dlq.mails mails 0 1$"},
		{"--offset 2", "0: .* an earlier redrive has handled offset 2"},
		{"--offset 2 --again", "0: .* dlq.mails mails 0 1$"},
		{"-n 1", "0: .* dlq.mails mails 0 1$"},
		{"", "0: .* dlq.mails mails 0 2$"},
		{"--json", `0: .*"records": 0`},
	} {
		r.expect("group redrive mailers --execute "+step.flags, step.want)
	}
	r.expect("consume mails --from 4", "0: c c a b d$")
	r.expect("group delete mailers.redrive --dry-run", "0: .* sends all dead letters of mailers back again")
}

func TestAQueueGetsThreeReplicasOnThreeBrokers(t *testing.T) {
	t.Parallel()
	c := brokertest.StartCluster(t, 3, brokertest.Override("default.replication.factor=1"),
		brokertest.Override("offsets.topic.num.partitions=1"), brokertest.Override("share.coordinator.state.topic.num.partitions=1"))
	for _, step := range []struct {
		line, want string
		status     int
	}{
		{"a --queue w", "created a with 1 partition and 3 replicas", 0},
		{"b --queue small -r 1", "created b with 1 partition\n", 0},
		{"c --queue small -r 3", "dlq.b has fewer replicas", 1},
		{"c --queue small", "warning: The dead-letter topic dlq.b has fewer replicas than the queue, 1 instead of 3", 0},
	} {
		out, errs, status := typed(t.Context(), nil, "topic create "+step.line+" -b "+c.Broker(1).Addr())
		if status != step.status || !strings.Contains(out+errs, step.want) {
			t.Errorf("%s: got status %d and %q, want %d and %q in it", step.line, status, out+errs, step.status, step.want)
		}
	}
}

func TestARedriveNamesTheGroupOnWhichItLacksRights(t *testing.T) {
	t.Parallel()
	r := newGroupRig(t, append([]string{"offsets.topic.num.partitions=1", "share.coordinator.state.topic.num.partitions=1"}, openACLs...)...)
	r.expect("topic create mails --queue mailers", "0: ")
	r.expect("acl add ANONYMOUS describe --group mailers.redrive", "0: ")
	r.await("group redrive mailers --execute", "1: gregor: group mailers.redrive: ")
	r.expect("acl add ANONYMOUS describe --group mailers", "0: ")
	r.await("group redrive mailers", "1: .* lack DescribeConfigs on group mailers")
}

func TestALookAtTheBacklogOfANewGroupDoesNotSkipIt(t *testing.T) {
	t.Parallel()
	shell := terminal{t, []string{"-b", brokertest.Start(t).Addr()}}
	shell.expect("", "topic create orders -p 1 -c gregor.retention.groups=billing", 0, "")
	shell.expect("a\nb\n", "produce orders", 0, "")

	const look = "consume orders --group billing -X enable.auto.commit=false"
	assert.Equal(t, "the backlog", shell.expect("", look, 0, ""), "a\nb\n")
	assert.Equal(t, "the first member's record", shell.expect("", "consume orders --group billing --from end -n 1", 0, ""), "a\n")
	assert.Equal(t, "the rest of the backlog", shell.expect("", look, 0, ""), "b\n")
}
