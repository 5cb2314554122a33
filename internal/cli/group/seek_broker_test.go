// SPDX-License-Identifier: Apache-2.0

package group

import (
	"bytes"
	"regexp"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/brokertest"
	"gregor/internal/cli/command"
	"gregor/internal/client"
	"gregor/internal/client/admin"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/await"
)

// user runs gregor group against a broker whose topic orders has 10 records in each of 3 partitions.
type user struct {
	*testing.T
	broker *brokertest.Broker
	cl     *kgo.Client
}

func newUser(t *testing.T, opts ...brokertest.Option) user {
	b := brokertest.Start(t, opts...)
	b.Topic("orders", 3)
	cl := assert.Must(kgo.NewClient(kgo.SeedBrokers(b.Addr()), kgo.RecordPartitioner(kgo.ManualPartitioner())))
	t.Cleanup(cl.Close)

	var records []*kgo.Record
	for i := range int32(30) {
		records = append(records, &kgo.Record{Topic: "orders", Partition: i % 3})
	}
	assert.NoError(t, cl.ProduceSync(t.Context(), records...).FirstErr())
	return user{t, b, cl}
}

// run looks for the pattern in both outputs and the error, and returns standard output. An underscore stands for a space in a word.
func (u user) run(input, line, pattern string) string {
	u.Helper()
	args := []string{"-b", u.broker.Addr()}
	for _, word := range strings.Fields(line) {
		args = append(args, strings.ReplaceAll(word, "_", " "))
	}

	var out, errs bytes.Buffer
	cmd := Command(&command.Env{In: strings.NewReader(input), Out: &out, Err: &errs})
	cmd.SilenceUsage, cmd.SilenceErrors = true, true
	cmd.SetArgs(args)
	result := " OK"
	if err := cmd.ExecuteContext(u.Context()); err != nil {
		result = " FAILED: " + err.Error()
	}

	all := strings.Join(strings.Fields(errs.String()+out.String()+result), " ")
	if !regexp.MustCompile(pattern).MatchString(all) {
		u.Fatalf("%s: want %q in %s", line, pattern, all)
	}
	return out.String()
}

func (u user) group(id string) *admin.Group {
	return assert.Must(admin.GroupWithLag(u.Context(), u.cl, id))
}

func TestSeek(t *testing.T) {
	t.Parallel()
	u := newUser(t)
	u.run("orders,0,4\norders,1,5\norders,2,7\n", "seek billing --file - --execute", "OK")
	for _, step := range []struct {
		line, says string
		want       offsets
	}{
		{"--to +1", "FAILED: .* use --by", ofOrders(4, 5, 7)},
		{"--to +1h", "FAILED: .* use --by", ofOrders(4, 5, 7)},
		{"--to yesterday 9:00", "FAILED: put the time in quotes", ofOrders(4, 5, 7)},
		{"--to 1 --by 1", "FAILED: .* together", ofOrders(4, 5, 7)},
		{"--to 1 -p 3", "FAILED: orders has no partition 3", ofOrders(4, 5, 7)},
		{"--to group:typo", "FAILED: there is no group typo", ofOrders(4, 5, 7)},
		{"", "FAILED: .* --to, --by or --file", ofOrders(4, 5, 7)},
		{"-p 1 --by 1", "orders 1 5 6 skips 1 OK", ofOrders(4, 6, 7)},
		{"--by -5", "orders-0 gets the offset 0 instead of -1", ofOrders(0, 1, 2)},
		{"-t orders -p 0,2 --to 9", "OK", ofOrders(9, 1, 9)},
		{"-p 2 --to yesterday_9:00", `--to yesterday 9:00 is \w+ [\d-]+ 09:00:00 (UTC|[+-]\d\d:)`, ofOrders(9, 1, 0)},
	} {
		u.run("", "seek billing --execute "+step.line, step.says)
		assert.Equal(t, step.line, u.group("billing").Committed(), step.want)
	}

	u.run("", "seek copy --to group:billing --execute", "OK")
	u.run(u.run("", "show billing --json", "OK"), "seek imported --file - --execute", "OK")
	u.run("gone,0,1", "seek imported --file - --execute", "FAILED: there is no topic gone")
	u.run("", "seek workers --share --to group:billing --execute", "OK")
	u.run("", "seek workers2 --to group:workers --execute", "OK")
	for _, id := range []string{"copy", "imported", "workers2"} {
		assert.Equal(t, id, u.group(id).Committed(), ofOrders(9, 1, 0))
	}
	assert.Equal(t, "the type of a share group's copy", u.group("workers2").Type, admin.ShareGroup)

	export := u.run("", "show workers --json", "OK")
	for _, c := range []struct{ input, id, flags, says, want string }{
		{export, "restored", "--file -", "^restored is created as a share group", admin.ShareGroup},
		{export, "converted", "--file - --share=false", "^TOPIC", admin.ClassicGroup},
		{export, "converted", "--file -", "^warning: .* of a share group, but converted is a classic group", admin.ClassicGroup},
		{"", "workers3", "--to group:workers --share=false", "workers3 is created as a share group", admin.ShareGroup},
		{"orders,0,1", "untyped", "--file -", "untyped is created as a consumer group.* --share", admin.ClassicGroup},
		{"", "new", "-t orders --to start", "new is created as a consumer group.* --share", admin.ClassicGroup},
	} {
		u.run(c.input, "seek --execute "+c.id+" "+c.flags, c.says+".* OK$")
		assert.Equal(t, "the type of "+c.id, u.group(c.id).Type, c.want)
	}

	u.run("", "delete copy absent imported", "deleted copy deleted imported FAILED: absent: ")
}

func TestSeekSaysWhatAFailureHasChanged(t *testing.T) {
	t.Parallel()
	u := newUser(t, brokertest.Override("authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer"),
		brokertest.Override("allow.everyone.if.no.acl.found=true"))
	u.broker.Topic("pay", 1)
	onlyDescribe := kadm.NewACLs().Topics("pay").ResourcePatternType(kadm.ACLPatternLiteral).
		Allow("User:ANONYMOUS").AllowHosts("*").Operations(kadm.OpDescribe)
	assert.Must(kadm.NewClient(u.cl).CreateACLs(t.Context(), onlyDescribe))
	await.True(t, "the ACL applies", func() bool {
		return admin.SetOffsets(t.Context(), u.cl, "probe", false, offsets{client.TopicPartition{Topic: "pay"}: 0}) != nil
	})

	u.run("orders,0,4\npay,0,0", "seek billing --file - --execute", "FAILED: .* changed all the same: orders-0 to 4$")
	u.broker.Fail(kmsg.OffsetCommit, kerr.UnknownMemberID, 1)
	u.run("", "seek billing --by 1 --execute", "FAILED: a consumer has joined billing; stop it first no offset was changed")
}

// joinAndHang adds a member to the group that is named like its type. The member never sends another request.
func (u user) joinAndHang(kind string) {
	const member = "AAAAAAAAAAAAAAAAAAAAAQ"
	var req kmsg.Request
	switch kind {
	case admin.ClassicGroup:
		req = &kmsg.JoinGroupRequest{
			Group: kind, InstanceID: new("static-1"), ProtocolType: "consumer",
			SessionTimeoutMillis: 600_000, RebalanceTimeoutMillis: 600_000,
			Protocols: []kmsg.JoinGroupRequestProtocol{{Name: "range"}},
		}
	case admin.ConsumerGroup:
		req = &kmsg.ConsumerGroupHeartbeatRequest{
			Group: kind, MemberID: member, InstanceID: new("static-1"), RebalanceTimeoutMillis: 600_000,
			SubscribedTopicNames: []string{"orders"}, Topics: []kmsg.ConsumerGroupHeartbeatRequestTopic{},
		}
	default:
		req = &kmsg.ShareGroupHeartbeatRequest{GroupID: kind, MemberID: member, SubscribedTopicNames: []string{"orders"}}
	}
	assert.Must(u.cl.Request(u.Context(), req))

	// As in Kafka, a new classic group can answer a join before its record is committed, and only then is it described.
	await.True(u.T, kind+" has one member", func() bool { return len(u.group(kind).Members) == 1 })
}

func TestStuckMembersAreRemoved(t *testing.T) {
	t.Parallel()
	u := newUser(t)
	u.run("", "seek first -t orders --to start --execute", "OK") // This waits for the coordinator.
	for _, kind := range []string{admin.ClassicGroup, admin.ConsumerGroup, admin.ShareGroup} {
		u.joinAndHang(kind)
		seek := "seek " + kind + " -t orders --to 3"
		u.run("", seek+" --execute", "FAILED: .* has 1 member: .* --force")
		u.run("", seek+" --force", "would remove the member")
		u.run("", seek+" -p 7 --force --execute", "^FAILED: orders has no partition 7")
		u.run("", seek+" --force --execute", "^removed the member .* OK")
		assert.Equal(t, kind, u.group(kind).Committed(), ofOrders(3, 3, 3))

		u.joinAndHang(kind)
		u.run("", "remove-member "+kind+" typo", "FAILED: .* has no member typo, so nothing was changed")
		u.run("", "remove-member "+kind+" "+u.group(kind).Members[0].ID, "removed 1 member from")
		assert.Equal(t, kind+" without its member", len(u.group(kind).Members), 0)

		u.joinAndHang(kind)
		u.run("", "delete "+kind+" --dry-run", "FAILED: .* --force")
		u.run("", "delete "+kind+" --dry-run --force", "^would remove the member .* would delete "+kind+" OK")
		u.run("", "delete "+kind, "FAILED: .* --force")
		u.run("", "delete "+kind+" --force", "deleted "+kind+" OK")
	}
}

func TestTheEffectOfASeekCountsRecordsThatExist(t *testing.T) {
	t.Parallel()
	u := newUser(t)
	u.run("", "seek billing -t orders --to start --execute", "OK") // This waits for the coordinator.
	assert.NoError(t, admin.SetOffsets(t.Context(), u.cl, "billing", false, ofOrders(9000, 1, 5)))
	trim := kadm.OffsetsList{{Topic: "orders", Partition: 1, At: 3}}.Offsets()
	assert.Must(kadm.NewClient(u.cl).DeleteRecords(t.Context(), trim))
	u.run("", "seek billing --to 4", "orders 0 9000 4 repeats 6 orders 1 1 4 skips 1 orders 2 5 4 repeats 1 OK")
}

func TestRemovingTheOffsetsOfARedriveWarns(t *testing.T) {
	t.Parallel()
	u := newUser(t)
	u.run("", "seek workers.redrive -t orders --to end --execute", "OK")
	for _, line := range []string{"delete workers.redrive --dry-run", "delete-offsets workers.redrive -t orders --dry-run"} {
		u.run("", line, "warning: .*dead letters of workers back again")
	}
}
