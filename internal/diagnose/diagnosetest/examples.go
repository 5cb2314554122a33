// SPDX-License-Identifier: Apache-2.0

package diagnosetest

import (
	"time"

	"gregor/internal/diagnose"
	"gregor/internal/diagnose/activity"
	"gregor/internal/diagnose/condition"
	"gregor/internal/diagnose/diagnosis"
	"gregor/internal/diagnose/linkstatus"
	"gregor/internal/protocol/clientsapi"
)

// These names keep the rows of the table short.
type (
	facts  = diagnose.Facts
	broker = diagnose.Broker
)

// Examples have every kind of cause that diagnose.Causes returns.
var Examples = []Example{
	{diagnose.NoMajority, diagnose.Problem, "No controller", func(f *facts, _ *broker) { f.Quorum.Leaderless = true }},
	{diagnose.BrokerDown, diagnose.Warning, "Broker 2 is stopped", func(f *facts, b *broker) {
		b.Fenced, b.Port, b.Disks[0].Free, f.Quorum.Voters[2].End = true, diagnose.Refuses, 0, 1
		miss(f, 0, false, 2)
	}},
	{diagnose.BrokerDown, diagnose.Problem, "10 partitions without a leader", func(f *facts, b *broker) { b.Fenced = true; miss(f, -1, false, 1, 2) }},
	{diagnose.BrokerDown, diagnose.Warning, "7 is not registered", func(f *facts, _ *broker) { miss(f, 0, false, 7) }},
	{diagnose.BrokerUnreachable, diagnose.Problem, "advertised.listeners", func(_ *facts, b *broker) { b.Silent = true }},
	{diagnose.Unreplicated, diagnose.Warning, "__transaction_state", func(f *facts, _ *broker) { f.NoteReplicas("__transaction_state", 1) }},
	{diagnose.TopicUnreplicated, diagnose.Warning, "--topic orders --replicas 3", func(f *facts, _ *broker) { f.NoteReplicas("orders", 1) }},
	{diagnose.TopicUnreplicated, diagnose.Warning, "balance --replicas 3", func(f *facts, _ *broker) { f.Unreplicated = []string{"clicks", "orders"} }},
	{diagnose.DiskHangs, diagnose.Problem, "A disk of node 2 hangs", func(f *facts, _ *broker) { relay(f, hangs) }},
	{diagnose.DiskSlow, diagnose.Warning, "takes 1.2s", func(f *facts, _ *broker) { relay(f, crawls) }},
	{diagnose.DiskSaturated, diagnose.Warning, "at its limit of 7.6 MiB/s", func(f *facts, _ *broker) {
		relay(f, condition.Condition{Kind: condition.DiskSaturated, Node: 2, Dir: "/data", Rate: 8e6})
	}},
	{diagnose.BrokerCutOff, diagnose.Problem, "cannot be reached from broker 0, broker 1", func(f *facts, _ *broker) { relay(f, cut(0), cut(1)) }},
	{diagnose.BrokerNameStale, diagnose.Problem, "resolves to 10.0.0.2", func(f *facts, b *broker) {
		b.Silent = true
		relay(f, stale(0, "10.0.0.2"), stale(1, "10.0.0.2"))
	}},
	{diagnose.BrokerNameStale, diagnose.Problem, "cannot resolve its name", func(f *facts, _ *broker) { relay(f, stale(0, "")) }},
	{diagnose.StoreSlow, diagnose.Warning, "slow for broker 2", func(_ *facts, b *broker) { b.Tier = &activity.Tier{Delay: 3 * time.Second} }},
	{diagnose.GroupBeyondEnd, diagnose.Warning, "offset 890 in orders partition 2", func(f *facts, _ *broker) {
		f.Groups = []diagnose.Group{{ID: "billing", Verdict: diagnosis.BeyondEnd, Topic: "orders", Partition: 2, Offset: 890}}
	}},
	{diagnose.GroupOvertaken, diagnose.Warning, "890 records of orders", func(f *facts, _ *broker) {
		f.Unread = []diagnose.Unread{{Group: "billing", Topic: "orders", Records: 890}}
	}},
	{diagnose.ElectionWaits, diagnose.Problem, "Bring one of the brokers 0, 1 back", withElection(0, 1)},
	{diagnose.ElectionWaits, diagnose.Problem, "Partitions wait for broker 1", withElection(1)},
	{diagnose.ElectionWaits, diagnose.Problem, "No other replica is known", withElection()},
	{diagnose.RetentionWaits, diagnose.Warning, "older than retention.ms", func(_ *facts, b *broker) {
		b.Unfinished = []activity.Unfinished{{Topic: "orders", Group: "billing", Led: 1, Records: 890, Bytes: 1 << 30, Overdue: true}}
	}},
	{diagnose.DiskFailed, diagnose.Problem, "/data is offline", func(f *facts, b *broker) { b.Disks[0].Failed = true; miss(f, -1, false, 2) }},
	{diagnose.DiskFull, diagnose.Problem, "gregor config set clicks retention.ms=604800000", func(f *facts, b *broker) { b.Disks[0].Free = 0; miss(f, 0, true, 2) }},
	{diagnose.DiskNearlyFull, diagnose.Warning, "waits for group billing, so let that group catch up", func(_ *facts, b *broker) {
		b.Disks[0].Free, b.Unfinished = 20e9, []activity.Unfinished{{Topic: "clicks", Group: "billing", Led: 1, Records: 890}}
	}},
	{diagnose.DiskNearlyFull, diagnose.Warning, "18.6 GiB of 465.7 GiB", func(_ *facts, b *broker) { b.Disks[0].Free = 20e9 }},
	{diagnose.DiskCordoned, diagnose.Warning, "no new replicas", func(_ *facts, b *broker) { b.Disks[0].Cordoned = true }},
	{diagnose.RecordsDamaged, diagnose.Problem, "orders-0", func(_ *facts, b *broker) { b.Damage = []activity.Damage{{Topic: "orders", Damaged: 1}} }},
	{diagnose.StoreUnavailable, diagnose.Problem, "orders-0: it is archived", withTierProblem(activity.TierUnreadable, "it is archived")},
	{diagnose.RecordsDamaged, diagnose.Problem, "orders-0: s3://b/x is damaged", withTierProblem(activity.TierDamaged, "s3://b/x is damaged")},
	{diagnose.StoreMismatch, diagnose.Problem, "gregor tier adopt orders --dry-run", withTierProblem(activity.TierMismatch, "it has manifest 1")},
	{diagnose.UploadBehind, diagnose.Warning, "Also affected: orders-1", withTierProblem(activity.TierBehind, "the store is full")},
	{diagnose.StoreUnavailable, diagnose.Problem, "broker 2 is full in 3 hours", func(f *facts, b *broker) {
		b.Tier = &activity.Tier{Error: "the store denies access", FullInSeconds: 3 * 3600}
		f.Brokers[0].Tier = &activity.Tier{Error: "the store denies access"}
	}},
	{diagnose.RecordsMissing, diagnose.Warning, "orders-0", func(_ *facts, b *broker) { b.Damage = []activity.Damage{{Topic: "orders", Gaps: 1}} }},
	{diagnose.RecordsLost, diagnose.Warning, "5 records of orders-0", func(f *facts, b *broker) {
		b.Damage = []activity.Damage{{Topic: "orders", Lost: 5}}
		f.Brokers[0].Damage = b.Damage
	}},
	{diagnose.RecordsMissing, diagnose.Problem, "orders-0", func(_ *facts, b *broker) {
		b.Damage = []activity.Damage{{Topic: "orders", Gaps: 1, GapsOpen: true}}
	}},
	{diagnose.RepairLacksSpace, diagnose.Warning, "lacks at least 2.8 GiB", func(_ *facts, b *broker) {
		b.Damage = []activity.Damage{{Topic: "orders", LacksSpace: 3e9}}
	}},
	{diagnose.TransactionUndecided, diagnose.Warning, "--execute. Once the loss is accepted", func(f *facts, b *broker) {
		b.Damage = []activity.Damage{{Topic: "orders", Undecided: true, Holds: true}}
		f.Brokers[0].Damage = b.Damage
	}},
	{diagnose.TransactionUndecided, diagnose.Warning, "They do not wait", func(_ *facts, b *broker) {
		b.Damage = []activity.Damage{{Topic: "orders", Undecided: true}}
	}},
	{diagnose.RecordsTruncated, diagnose.Problem, "orders-0", func(_ *facts, b *broker) { b.Damage = []activity.Damage{{Topic: "orders", Truncated: 9}} }},
	{diagnose.RecordsLost, diagnose.Warning, "offsets-1 is lost", func(_ *facts, b *broker) { b.StateLost = []string{"__consumer_offsets-1"} }},
	{diagnose.MoveStuck, diagnose.Problem, "orders-3, but is not registered", func(f *facts, _ *broker) {
		f.NoteMove("orders", 3, []int32{1, 7}, []int32{0})
		f.NoteMove("clicks", 0, []int32{1}, []int32{0})
	}},
	{diagnose.MoveStuck, diagnose.Warning, "no records of orders-3 from broker 0", func(_ *facts, b *broker) {
		b.StuckMoves = []activity.StuckMove{{Topic: "orders", Partition: 3}}
	}},
	{diagnose.CPUStarved, diagnose.Warning, "Node 2 lacks CPU time", func(f *facts, _ *broker) {
		relay(f, condition.Condition{Kind: condition.Starved, Node: 2, Delay: time.Second}, cut(0), cut(1))
		miss(f, 2, false, 0)
	}},
	{diagnose.CoordinatorFailed, diagnose.Problem, "offsets-1", func(_ *facts, b *broker) { b.Unloaded = []string{"__consumer_offsets-1"} }},
	{diagnose.NoLeader, diagnose.Problem, "every record", func(f *facts, _ *broker) { miss(f, -1, false, 1, 2) }},
	{diagnose.ReplicaBehind, diagnose.Problem, "acks=all", func(f *facts, _ *broker) { miss(f, 0, true, 2) }},
	{diagnose.TransactionOpen, diagnose.Problem, "holds group billing back", func(f *facts, _ *broker) {
		f.Transactions = []diagnose.Transaction{
			{ID: "a", Topic: "clicks"},
			{ID: "a", Topic: "orders", Waiting: []string{"billing"}},
			{ID: "young", Producer: 1, Since: Now},
		}
		f.Groups = []diagnose.Group{{ID: "billing", Verdict: diagnosis.Transaction}}
	}},
	{diagnose.TransactionOpen, diagnose.Problem, "txn end --at orders/3", func(f *facts, _ *broker) { f.Transactions = []diagnose.Transaction{{Topic: "orders", Partition: 3}} }},
	{diagnose.GroupTooLarge, diagnose.Problem, "max.message.bytes", func(f *facts, _ *broker) {
		f.Groups = []diagnose.Group{{ID: "fleet", Members: 1000, RefusedBytes: 1_500_000}}
	}},
	{diagnose.GroupStuck, diagnose.Problem, "offset 1,234", func(f *facts, _ *broker) {
		f.Groups = []diagnose.Group{{ID: "billing", Verdict: diagnosis.Stuck, Offset: 1234}}
	}},
	{diagnose.GroupSlow, diagnose.Warning, "2 more members", func(f *facts, _ *broker) {
		f.Groups = []diagnose.Group{
			{Verdict: diagnosis.Slow, Members: 4, Partitions: 8, Consumed: 31, Produced: 46},
			{Verdict: diagnosis.Slow, Consumed: 2, Produced: 1},
		}
	}},
	{diagnose.GroupRebalancing, diagnose.Warning, "11 rebalances", func(f *facts, _ *broker) { f.Groups = []diagnose.Group{{Members: 1, Rebalances: 11}} }},
	{diagnose.GroupAbandoned, diagnose.Warning, "2 groups", func(f *facts, _ *broker) {
		f.Groups = []diagnose.Group{
			{Verdict: diagnosis.Unassigned, Produced: 1}, {Verdict: diagnosis.Unassigned, Produced: 1}, {Verdict: diagnosis.Unassigned},
		}
	}},
	{diagnose.NodesMissing, diagnose.Warning, "3 of its 5 nodes", func(_ *facts, b *broker) {
		b.Founded = activity.Founded{Nodes: 5, Brokers: 3, Voters: 1}
	}},
	{diagnose.NodesMissing, diagnose.Warning, "1 of its 3 voters", func(_ *facts, b *broker) {
		b.Founded = activity.Founded{Nodes: 3, Brokers: 3, Voters: 1}
	}},
	{diagnose.VoteLost, diagnose.Warning, "replace-controller 2", func(f *facts, _ *broker) {
		f.Quorum.Observers = []diagnose.Replica{{ID: 2, Directory: [16]byte{1}, LastFetch: Now}}
		f.Quorum.Voters[2].LastFetch = Now.Add(-2 * time.Second)
	}},
	{diagnose.VoteLost, diagnose.Warning, "Two processes run as controller 2", func(f *facts, _ *broker) {
		f.Quorum.Observers = []diagnose.Replica{{ID: 2, Directory: [16]byte{1}, LastFetch: Now}}
	}},
	{diagnose.VoteLost, diagnose.Warning, "has 2 voters", func(f *facts, _ *broker) {
		q := &f.Quorum
		q.Voters, q.Observers, q.Controllers = q.Voters[:2], q.Voters[2:], []int32{0, 1, 2}
	}},
	{diagnose.VoterBehind, diagnose.Warning, "8 records", func(f *facts, _ *broker) { f.Quorum.Voters[2] = diagnose.Replica{ID: 2, End: 1, LastFetch: Now} }},
	{diagnose.VoterBehind, diagnose.Warning, "out of contact", func(f *facts, _ *broker) { f.Quorum.Voters[2].LastFetch = Now.Add(-time.Minute) }},
	{diagnose.VoterBehind, diagnose.Warning, "out of contact", func(f *facts, _ *broker) { f.Quorum.Voters[2] = diagnose.Replica{ID: 2, End: -1} }},
	{diagnose.BrokerDown, diagnose.Problem, "7 is not registered", func(f *facts, _ *broker) { miss(f, -1, false, 7) }},
	{diagnose.BrokerUnreachable, diagnose.Problem, "Nothing listens", func(_ *facts, b *broker) { b.Silent, b.Port = true, diagnose.Refuses }},
	{diagnose.TransactionOpen, diagnose.Problem, "txn end --at orders/3", func(f *facts, _ *broker) {
		f.Transactions = []diagnose.Transaction{{ID: "running", Topic: "clicks"}, {Topic: "orders", Partition: 3}}
	}},
	{diagnose.TransactionOpen, diagnose.Problem, "wait at orders partition 3", func(f *facts, _ *broker) {
		f.Transactions = []diagnose.Transaction{
			{ID: "a", Topic: "clicks"}, {ID: "a", Topic: "orders", Partition: 3, Waiting: []string{"billing"}}}
	}},
	{diagnose.GroupStuck, diagnose.Problem, "also stuck in 5 other partitions", func(f *facts, _ *broker) { f.Groups = []diagnose.Group{{Verdict: diagnosis.Stuck, AlsoStuck: 5}} }},
	{diagnose.GroupStuck, diagnose.Problem, "stuck in one partition", func(f *facts, _ *broker) { f.Groups = []diagnose.Group{{Verdict: diagnosis.Stuck, Uncommitted: true}} }},
	{diagnose.GroupSlow, diagnose.Warning, "1 member without a partition", func(f *facts, _ *broker) {
		f.Groups = []diagnose.Group{{Verdict: diagnosis.Slow, Members: 4, Partitions: 3, Consumed: 1, Produced: 2}}
	}},
	{diagnose.ConnectorBehind, diagnose.Warning, "task 1 has not written to its table is 2h0m0s old. Retention", func(f *facts, _ *broker) {
		f.ConnectorJobs = []diagnose.ConnectorJob{
			{Connector: "copy", Name: "Task 0", Overdue: time.Hour},
			{Connector: "copy", Name: "Task 1", Overdue: 2 * time.Hour, Expiring: true},
		}
	}},
	{diagnose.ApplicationRestoring, diagnose.Warning, "3 changelog records", func(f *facts, _ *broker) {
		f.Applications = []diagnose.Application{{ID: "billing", Tasks: []diagnose.ApplicationTask{{Active: true, Behind: 3}}}}
		f.Groups = []diagnose.Group{{ID: "billing", Verdict: diagnosis.Stuck}}
	}},
	{diagnose.CertificateRefused, diagnose.Warning, "listener NODES: it lacks clientAuth", func(_ *facts, b *broker) {
		b.RefusedCertificates = []activity.RefusedCertificate{{Listener: "NODES", Reason: "it lacks clientAuth"}}
	}},
	{diagnose.CertificateEnds, diagnose.Warning, "in 9 days", func(_ *facts, b *broker) {
		b.Certificates = map[string]time.Time{"A": Now.Add(99 * day), "B": Now.Add(9 * day)}
	}},
	{diagnose.CertificateEnds, diagnose.Warning, "The CA certificate", func(_ *facts, b *broker) {
		b.Certificates, b.ExpiringCAs = map[string]time.Time{"A": Now.Add(5 * day)}, map[string]string{"A": "CN=root"}
	}},
	{diagnose.BackupDamaged, diagnose.Warning, "2 backup points cannot be restored", func(_ *facts, b *broker) {
		b.Backup = &activity.Backup{Damaged: 2}
	}},
	{diagnose.BackupDamaged, diagnose.Warning, "the store denies access", func(_ *facts, b *broker) {
		b.Backup = &activity.Backup{Unverified: "the store denies access"}
	}},
	{diagnose.BackupUnpruned, diagnose.Warning, "has failed: the store refuses deletions", func(_ *facts, b *broker) {
		b.Backup = &activity.Backup{Unpruned: 25 * time.Hour, PruningObstacle: "the store refuses deletions"}
	}},
	{diagnose.BackupOld, diagnose.Warning, "no complete backup point", func(_ *facts, b *broker) {
		b.Backup = &activity.Backup{Interval: time.Hour, Started: Now.Add(-3 * time.Hour)}
	}},
	{diagnose.BackupOld, diagnose.Warning, "has failed: the store is away", func(f *facts, b *broker) {
		b.Backup = &activity.Backup{Interval: time.Hour, Started: Now.Add(-day), Newest: Now.Add(-3 * time.Hour)}
		f.Brokers[0].Backup = &activity.Backup{Interval: time.Hour, Started: Now, Failure: "the store is away"}
	}},
	{diagnose.BackupOld, diagnose.Warning, "gregor backup list", func(_ *facts, b *broker) {
		b.Backup = &activity.Backup{Interval: time.Hour, Started: Now.Add(-day), Newest: Now.Add(-3 * time.Hour), Partial: true}
	}},
	{diagnose.MemoryFull, diagnose.Problem, "162.1 MiB of 244.1 MiB", func(_ *facts, b *broker) {
		b.Memory = &activity.Memory{Limit: 256e6, Threshold: 160e6, InUse: 170e6}
	}},
	{diagnose.DirectoryMissing, diagnose.Problem, "gregor cluster accept-directory-loss 2 abc", func(_ *facts, b *broker) {
		b.MissingDirs = []activity.MissingDir{{ID: "abc", Path: "/disk2", HeldBack: 2, Copying: 1}}
	}},
	{diagnose.DirectoryMissing, diagnose.Warning, "copies 3 replicas", func(_ *facts, b *broker) {
		b.MissingDirs = []activity.MissingDir{{ID: "abc", Copying: 3}}
	}},
	{diagnose.DirectoryMissing, diagnose.Problem, "gregor cluster adopt-logs 2 abc", func(_ *facts, b *broker) {
		b.MissingDirs = []activity.MissingDir{{ID: "abc", HeldBack: 2, Found: 1, FoundIn: []string{"/disk2"}}}
	}},
	{diagnose.DirectoryMissing, diagnose.Problem, "2 replicas (orders-1, orders-3)", func(_ *facts, b *broker) {
		b.MissingDirs = []activity.MissingDir{{ID: "abc", HeldBack: 1, NeedRoom: 2, NeedRoomNames: []string{"orders-1", "orders-3"}}}
	}},
	{diagnose.LogUnopened, diagnose.Problem, "no log for 2 partitions", func(_ *facts, b *broker) { b.WithoutLog = 2 }},
	{diagnose.DiskFull, diagnose.Problem, "df -i", func(_ *facts, b *broker) {
		b.Disks[0].Free, b.WithoutInodes = 0, []string{b.Disks[0].Path}
	}},
	{diagnose.DiskNearlyFull, diagnose.Problem, "df -i", func(_ *facts, b *broker) { b.WithoutInodes = []string{b.Disks[0].Path} }},
	{diagnose.DiskFull, diagnose.Problem, "gregor takeover finish", func(_ *facts, b *broker) {
		b.Disks[0].Free, b.TakenOver = 0, []string{b.Disks[0].Path}
	}},
	{diagnose.JournalSpaceLow, diagnose.Warning, "still durable", func(_ *facts, b *broker) {
		b.JournalDisks = []activity.JournalDisk{{Path: "/j/a", Total: 1e9, Wanted: 128e6}, {Path: "/j/b", Total: 1e9, Wanted: 128e6}}
	}},
	{diagnose.MemoryWait, diagnose.Warning, "with 15 jobs waiting", func(_ *facts, b *broker) {
		wait := &activity.MemoryWait{Use: "requests", Jobs: 15, Lasted: time.Minute}
		b.Memory = &activity.Memory{Limit: 256e6, Threshold: 160e6, InUse: 100e6, LongestWait: wait}
	}},
	{diagnose.KeyIndexIncomplete, diagnose.Warning, "orders-3 lack 7 offsets", func(_ *facts, b *broker) {
		b.KeyIndexes = []activity.KeyIndex{{Topic: "orders", Partition: 3, Unindexed: 7}}
	}},
	{diagnose.KeyIndexIncomplete, diagnose.Problem, "has failed: no space", func(_ *facts, b *broker) {
		b.KeyIndexes = []activity.KeyIndex{{Topic: "orders", Unindexed: 7, Judges: true, Problem: "no space"}}
	}},
	{diagnose.KeyHistoryLost, diagnose.Warning, "Records of orders", func(_ *facts, b *broker) { b.LostKeys = []string{"orders"} }},
	{diagnose.ConditionsUnsafe, diagnose.Warning, "settings of orders", func(_ *facts, b *broker) { b.UnsafeConditional = []string{"orders"} }},
	{diagnose.CoordinatorTopicGrown, diagnose.Warning, "state of 7 keys", func(_ *facts, b *broker) {
		b.Displaced = map[string]int{"__consumer_offsets": 7}
	}},
	{diagnose.CompactionFailed, diagnose.Warning, "fails for 2 logs", func(_ *facts, b *broker) { b.Uncleanable = 2 }},
	{diagnose.ExpiryWaits, diagnose.Warning, "controllers [1 3]", func(_ *facts, b *broker) { b.ExpiryAwaits = []int32{1, 3} }},
	{diagnose.RetentionHeld, diagnose.Warning, "disks fill", func(_ *facts, b *broker) { b.RetentionHeld = true }},
	{diagnose.LogsKept, diagnose.Warning, "records of 3 logs", func(_ *facts, b *broker) { b.KeptLogs = 3 }},
	{diagnose.FoundingWaits, diagnose.Problem, "incarnation 1798632000000", func(_ *facts, b *broker) { b.EarlierFounding = 1798632000000 }},
	{diagnose.FoundingDiffers, diagnose.Problem, "Nodes [7]", func(_ *facts, b *broker) { b.OfOtherFoundings = []int32{7} }},
	{diagnose.FileLimit, diagnose.Problem, "60,000 of 65,536", func(_ *facts, b *broker) { b.OpenFiles = 60000 }},
	{diagnose.ClocksDiffer, diagnose.Warning, "2 is 60 seconds ahead", func(_ *facts, b *broker) { b.ClockOffset = time.Minute }},
	{diagnose.SchemaRefused, diagnose.Problem, "2 writes to orders", func(f *facts, b *broker) {
		b.SchemaRefusals = []activity.Refusal{{Name: "orders", Count: 1, First: Now, Last: Now}}
		f.Brokers[0].SchemaRefusals = b.SchemaRefusals
	}},
	{diagnose.LinkStopped, diagnose.Problem, "orders has stopped", withMirror("", linkstatus.Mirror{State: linkstatus.Stopped})},
	{diagnose.LinkSourceWritten, diagnose.Problem, "offsets 3 to 4 of partition 0", withMirror("", linkstatus.Mirror{
		State: linkstatus.Promoted, Written: []linkstatus.Range{{From: 3, To: 5}},
	})},
	{diagnose.LinkUnreachable, diagnose.Warning, "refuses the credentials", withMirror("refuses the credentials", linkstatus.Mirror{})},
	{diagnose.LinkBehind, diagnose.Warning, "orders is behind", withMirror("", linkstatus.Mirror{State: linkstatus.Copying, LagSeconds: 61})},
	{diagnose.ConnectUnavailable, diagnose.Problem, "HTTP 500", func(f *facts, _ *broker) { f.ConnectError = "HTTP 500" }},
	{diagnose.ConnectorFailed, diagnose.Problem, "copy has failed Task 1: no space gregor connect status copy", func(f *facts, _ *broker) {
		f.ConnectorJobs = []diagnose.ConnectorJob{
			{Connector: "copy"},
			{Connector: "copy", Name: "Task 1", Failed: true, Trace: "no space\nat write"},
			{Connector: "copy", Failed: true},
			{Connector: "fine"},
		}
	}},
	{diagnose.ConnectorStalled, diagnose.Problem, "Task 0 runs, and its attempts fail: refused", func(f *facts, _ *broker) {
		f.ConnectorJobs = []diagnose.ConnectorJob{
			{Connector: "copy", Name: "Task 0", StalledSince: Now, Obstacle: "refused"}, {Connector: "idle"},
		}
	}},
	{diagnose.ApplicationRestoring, diagnose.Warning, "7 changelog records", func(f *facts, _ *broker) {
		f.Applications = []diagnose.Application{
			{ID: "billing", Tasks: []diagnose.ApplicationTask{{Active: true, Behind: 3}, {Active: true, Behind: 4}, {Active: true, Behind: -1}, {Active: false, Behind: 9}}},
			{ID: "ready", Tasks: []diagnose.ApplicationTask{{Active: true, Behind: 0}, {Active: false, Behind: 9}}},
		}
	}},
	{diagnose.InternalTopicBlocked, diagnose.Warning, "set offsets.topic.replication.factor to 3", func(f *facts, b *broker) {
		b.AbsentTopics = []activity.AbsentTopic{{Topic: "__consumer_offsets", Setting: "offsets.topic.replication.factor", Factor: 4}}
		f.Brokers[0].AbsentTopics = b.AbsentTopics
	}},
	{diagnose.SessionTimeoutsDiffer, diagnose.Warning, "2000 on node 1, 9000 on node 2, 2000 on node 3", func(f *facts, b *broker) {
		b.Sessions = map[int32]time.Duration{3: 2 * time.Second, 1: 2 * time.Second, 2: 9 * time.Second}
		f.Brokers[0].Sessions = b.Sessions
	}},
	{diagnose.JournalDiskUnsuitable, diagnose.Warning, "/j/a is on a RAM disk", func(_ *facts, b *broker) {
		b.JournalDisks = []activity.JournalDisk{{Path: "/j/a", InMemory: true}, {Path: "/j/b", InMemory: true}}
	}},
	{diagnose.DirectoryEmptied, diagnose.Warning, "/data was missing", func(_ *facts, b *broker) { b.EmptiedDirs = []string{"/data"} }},
	{diagnose.TakeoverUnfinished, diagnose.Warning, "/data still has Kafka's files", func(_ *facts, b *broker) { b.TakenOver = []string{"/data"} }},
	{diagnose.FilesExposed, diagnose.Warning, "in 2 paths", func(_ *facts, b *broker) { b.ExposedFiles = 2 }},
	{diagnose.SharePartitionsFull, diagnose.Warning, "wait in 3 share partitions", func(_ *facts, b *broker) { b.FullSharePartitions = 3 }},
	{diagnose.ServiceFailed, diagnose.Warning, "Connect cannot work: orders was deleted", func(_ *facts, b *broker) {
		b.FailedServices = []activity.Service{{Name: activity.ConnectService, Topics: []string{"orders"}, Problem: "orders was deleted"}}
	}},
	{diagnose.RecordsRepaired, diagnose.Warning, "2 partitions on broker 2", func(_ *facts, b *broker) { b.RepairedLogs = 2 }},
	{diagnose.ServiceExposed, diagnose.Warning, "reaches http://0.0.0.0:8083 may use it", func(f *facts, b *broker) {
		b.ExposedListeners = []activity.ExposedListener{{Service: "connect", URL: "http://0.0.0.0:8083", Lacks: "login"}}
		f.Brokers[0].ExposedListeners = b.ExposedListeners
	}},
	{diagnose.ServiceTopicUnsuitable, diagnose.Warning, "config set orders cleanup.policy=compact", func(f *facts, b *broker) {
		b.ServiceTopics = []activity.ServiceTopic{{Service: activity.RegistryService, Topic: "orders", Policy: "delete"}}
		f.Brokers[0].ServiceTopics = b.ServiceTopics
	}},
	{diagnose.DeadLettersBlocked, diagnose.Warning, "dead letters of group billing", func(f *facts, b *broker) {
		b.BlockedDeadLetters = []activity.DeadLetters{{Group: "billing", Topic: "dlq.orders", Obstacle: "it does not exist"}}
		f.Brokers[0].BlockedDeadLetters = b.BlockedDeadLetters
	}},
	{diagnose.ConnectorNeedsAdministrator, diagnose.Warning, "In task 0, UPDATE fails; run: ALTER", func(f *facts, _ *broker) {
		f.ConnectorJobs = []diagnose.ConnectorJob{{Connector: "copy", Name: "Task 0", Need: "UPDATE fails; run:\nALTER TABLE"}}
	}},
	{diagnose.TableGivenUp, diagnose.Warning, "it has no key. add one", func(f *facts, _ *broker) {
		f.Tables = []diagnose.Tables{{Connector: "copy", GivenUp: []diagnose.GivenUpTable{{Reason: "it has no key", Remedy: "add one"}}}}
	}},
	{diagnose.TableGap, diagnose.Warning, "In task 1, a table has a gap", func(f *facts, _ *broker) {
		f.Tables = []diagnose.Tables{{Connector: "copy"}, {Connector: "copy", Task: 1, Gap: "a table has a gap"}}
	}},
	{diagnose.TableOverflow, diagnose.Warning, "_kafka_overflow: 3 of price", func(f *facts, _ *broker) {
		f.Tables = []diagnose.Tables{{Connector: "copy", Overflow: "3 of price", OverflowAt: Now.Add(-23 * time.Hour)}}
	}},
	{diagnose.LoginsRefused, diagnose.Warning, "About 60", func(_ *facts, b *broker) { b.FailedLogins = 1 }},
	{diagnose.GroupThrottled, diagnose.Warning, "because of the quota consumer_byte_rate=100", func(f *facts, _ *broker) {
		f.Groups = []diagnose.Group{{ID: "billing", Verdict: diagnosis.Throttled, Quota: "the quota consumer_byte_rate=100"}}
	}},
	{diagnose.RecordsRefused, diagnose.Warning, "export (user ann at 10.0.0.7) 3 times with MESSAGE_TOO_LARGE", func(_ *facts, b *broker) {
		b.RejectedWriters = []clientsapi.RejectedWriter{{
			Identity: clientsapi.Identity{User: "ann", Host: "10.0.0.7", ClientID: "export"},
			Refusal: clientsapi.Refusal{
				Error: "MESSAGE_TOO_LARGE", Code: 10, Topic: "orders", SeriesCount: 3, SeriesBegan: Now.Add(-time.Minute), Last: Now,
			},
		}}
	}},
	{diagnose.ClientsThrottled, diagnose.Warning, "ann exceeded", func(_ *facts, b *broker) { b.Throttled = []string{"ann"} }},
	{diagnose.ListenerOpen, diagnose.Warning, "PLAINTEXT", func(_ *facts, b *broker) { b.OpenListeners = []string{"PLAINTEXT"} }},
}

// OfChecks has a cause of each other kind. Their facts come from a check of doctor, or from a Connect worker.
var OfChecks = []diagnose.Cause{
	diagnose.UncopiedCause("billing", []string{"orders"}),
	diagnose.FailedJobsCause("billing", "dlq.orders", 3, 0),
	diagnose.KeyOrderCause("billing", "offset 7 holds back 3 records"),
	diagnose.AbsentJavaCause("a:8083", "no Java was found"),
	diagnose.DifferingPluginCause("jdbc", "a:8083", "b:8083"),
	diagnose.SharedNameCause("copy"),
}
