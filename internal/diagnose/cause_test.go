// SPDX-License-Identifier: Apache-2.0

package diagnose

import (
	"bytes"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"gregor/internal/diagnose/activity"
	"gregor/internal/diagnose/diagnosis"
	"gregor/internal/diagnose/linkstatus"
)

var now = time.Unix(1_800_000_000, 0)

func healthy() *Facts {
	f := &Facts{Tolerance: time.Minute, Quorum: Quorum{HighWatermark: 9}}
	for id := range int32(3) {
		disk := Disk{Path: "/data", Total: 500e9, Free: 400e9, Largest: []TopicSize{{"clicks", 312e9, (15 * day).Milliseconds()}}}
		f.Brokers = append(f.Brokers, Broker{ID: id, Disks: []Disk{disk}, Node: activity.Node{Now: now, OpenFiles: 10, FileLimit: 65536}})
		f.Quorum.Voters = append(f.Quorum.Voters, Replica{ID: id, End: 9, LastFetch: now, LastCaughtUp: now})
	}
	return f
}

func (f *Facts) miss(leader int32, belowMin bool, brokers ...int32) {
	f.Partitions = append(f.Partitions, slices.Repeat([]Partition{{"orders", leader, brokers, belowMin}}, 10)...)
}

func withTierProblem(kind activity.TierProblemKind, message string) func(*Facts, *Broker) {
	return func(_ *Facts, b *Broker) {
		b.Tier = &activity.Tier{}
		for i := range int32(2) {
			b.Tier.Problems = append(b.Tier.Problems, activity.TierProblem{Topic: "orders", Partition: i, Kind: kind, Message: message})
		}
	}
}

// examples have exactly one cause each.
var examples = []struct {
	kind     Kind
	severity Severity
	text     string
	change   func(*Facts, *Broker)
}{
	{NoMajority, Problem, "No controller", func(f *Facts, _ *Broker) { f.Quorum.Leaderless = true }},
	{BrokerDown, Warning, "Broker 2 is stopped", func(f *Facts, b *Broker) {
		b.Fenced, b.Port, b.Disks[0].Free, f.Quorum.Voters[2].End = true, Refuses, 0, 1
		f.miss(0, false, 2)
	}},
	{BrokerDown, Problem, "10 partitions without a leader", func(f *Facts, b *Broker) { b.Fenced = true; f.miss(-1, false, 1, 2) }},
	{BrokerDown, Warning, "7 is not registered", func(f *Facts, _ *Broker) { f.miss(0, false, 7) }},
	{BrokerUnreachable, Problem, "advertised.listeners", func(_ *Facts, b *Broker) { b.Silent = true }},
	{Unreplicated, Warning, "__transaction_state", func(f *Facts, _ *Broker) { f.NoteReplicas("__transaction_state", 1) }},
	{DiskHangs, Problem, "A disk of node 2 hangs", func(f *Facts, _ *Broker) { f.relay(hangs) }},
	{DiskSlow, Warning, "takes 1.2s", func(f *Facts, _ *Broker) { f.relay(crawls) }},
	{BrokerCutOff, Problem, "cannot be reached from broker 0, broker 1", func(f *Facts, _ *Broker) { f.relay(cut(0, 2), cut(1, 2)) }},
	{StoreSlow, Warning, "slow for broker 2", func(_ *Facts, b *Broker) { b.Tier = &activity.Tier{Delay: 3 * time.Second} }},
	{GroupOvertaken, Warning, "890 records of orders", func(f *Facts, _ *Broker) { f.Unread = []Unread{{"billing", "orders", 890}} }},
	{DiskFailed, Problem, "/data is offline", func(f *Facts, b *Broker) { b.Disks[0].Failed = true; f.miss(-1, false, 2) }},
	{DiskFull, Problem, "gregor config set clicks retention.ms=604800000", func(f *Facts, b *Broker) { b.Disks[0].Free = 0; f.miss(0, true, 2) }},
	{DiskNearlyFull, Warning, "20 GB of 500 GB", func(_ *Facts, b *Broker) { b.Disks[0].Free = 20e9 }},
	{DiskCordoned, Warning, "no new replicas", func(_ *Facts, b *Broker) { b.Disks[0].Cordoned = true }},
	{RecordsDamaged, Problem, "orders-0", func(_ *Facts, b *Broker) { b.Damage = []activity.Damage{{Topic: "orders", Damaged: 1}} }},
	{StoreUnavailable, Problem, "orders-0: it is archived", withTierProblem(activity.TierUnreadable, "it is archived")},
	{RecordsDamaged, Problem, "orders-0: s3://b/x is damaged", withTierProblem(activity.TierDamaged, "s3://b/x is damaged")},
	{StoreMismatch, Problem, "gregor tier adopt orders --dry-run", withTierProblem(activity.TierMismatch, "it has manifest 1")},
	{UploadBehind, Warning, "Also affected: orders-1", withTierProblem(activity.TierBehind, "the store is full")},
	{StoreUnavailable, Problem, "broker 2 is full in 3 hours", func(f *Facts, b *Broker) {
		b.Tier = &activity.Tier{Error: "the store denies access", FullInSeconds: 3 * 3600}
		f.Brokers[0].Tier = &activity.Tier{Error: "the store denies access"}
	}},
	{RecordsMissing, Warning, "orders-0", func(_ *Facts, b *Broker) { b.Damage = []activity.Damage{{Topic: "orders", Gaps: 1}} }},
	{RecordsLost, Warning, "5 records of orders-0", func(f *Facts, b *Broker) {
		b.Damage = []activity.Damage{{Topic: "orders", Lost: 5}}
		f.Brokers[0].Damage = b.Damage
	}},
	{CoordinatorFailed, Problem, "offsets-1", func(_ *Facts, b *Broker) { b.Unloaded = []string{"__consumer_offsets-1"} }},
	{NoLeader, Problem, "every record", func(f *Facts, _ *Broker) { f.miss(-1, false, 1, 2) }},
	{ReplicaBehind, Problem, "acks=all", func(f *Facts, _ *Broker) { f.miss(0, true, 2) }},
	{TransactionOpen, Problem, "holds group billing back", func(f *Facts, _ *Broker) {
		f.Transactions = []Transaction{
			{ID: "a", Topic: "clicks"},
			{ID: "a", Topic: "orders", Waiting: []string{"billing"}},
			{ID: "young", Producer: 1, Since: now},
		}
		f.Groups = []Group{{ID: "billing", Verdict: diagnosis.Transaction}}
	}},
	{TransactionOpen, Problem, "txn end --at orders/3", func(f *Facts, _ *Broker) { f.Transactions = []Transaction{{Topic: "orders", Partition: 3}} }},
	{GroupStuck, Problem, "offset 1,234", func(f *Facts, _ *Broker) { f.Groups = []Group{{ID: "billing", Verdict: diagnosis.Stuck, Offset: 1234}} }},
	{GroupSlow, Warning, "2 more members", func(f *Facts, _ *Broker) {
		f.Groups = []Group{
			{Verdict: diagnosis.Slow, Members: 4, Partitions: 8, Consumed: 31, Produced: 46},
			{Verdict: diagnosis.Slow, Consumed: 2, Produced: 1},
		}
	}},
	{GroupRebalancing, Warning, "11 rebalances", func(f *Facts, _ *Broker) { f.Groups = []Group{{Members: 1, Rebalances: 11}} }},
	{GroupAbandoned, Warning, "2 groups", func(f *Facts, _ *Broker) {
		f.Groups = []Group{
			{Verdict: diagnosis.Unassigned, Produced: 1}, {Verdict: diagnosis.Unassigned, Produced: 1}, {Verdict: diagnosis.Unassigned},
		}
	}},
	{VoteLost, Warning, "replace-controller 2", func(f *Facts, _ *Broker) {
		f.Quorum.Observers = []Replica{{ID: 2, Directory: [16]byte{1}, LastFetch: now}}
	}},
	{VoterBehind, Warning, "8 records", func(f *Facts, _ *Broker) { f.Quorum.Voters[2] = Replica{ID: 2, End: 1, LastFetch: now} }},
	{VoterBehind, Warning, "out of contact", func(f *Facts, _ *Broker) { f.Quorum.Voters[2].LastFetch = now.Add(-time.Minute) }},
	{VoterBehind, Warning, "out of contact", func(f *Facts, _ *Broker) { f.Quorum.Voters[2] = Replica{ID: 2, End: -1} }},
	{BrokerDown, Problem, "7 is not registered", func(f *Facts, _ *Broker) { f.miss(-1, false, 7) }},
	{BrokerUnreachable, Problem, "Nothing listens", func(_ *Facts, b *Broker) { b.Silent, b.Port = true, Refuses }},
	{TransactionOpen, Problem, "txn end --at orders/3", func(f *Facts, _ *Broker) {
		f.Transactions = []Transaction{{ID: "running", Topic: "clicks"}, {Topic: "orders", Partition: 3}}
	}},
	{TransactionOpen, Problem, "wait at orders partition 3", func(f *Facts, _ *Broker) {
		f.Transactions = []Transaction{{ID: "a", Topic: "clicks"}, {ID: "a", Topic: "orders", Partition: 3, Waiting: []string{"billing"}}}
	}},
	{GroupStuck, Problem, "in 5 other partitions either", func(f *Facts, _ *Broker) { f.Groups = []Group{{Verdict: diagnosis.Stuck, AlsoStuck: 5}} }},
	{GroupStuck, Problem, "stuck in one partition", func(f *Facts, _ *Broker) { f.Groups = []Group{{Verdict: diagnosis.Stuck, Uncommitted: true}} }},
	{GroupSlow, Warning, "1 member without a partition", func(f *Facts, _ *Broker) {
		f.Groups = []Group{{Verdict: diagnosis.Slow, Members: 4, Partitions: 3, Consumed: 1, Produced: 2}}
	}},
	{ApplicationRestoring, Warning, "3 changelog records", func(f *Facts, _ *Broker) {
		f.Applications = []Application{{"billing", []ApplicationTask{{true, 3}}}}
		f.Groups = []Group{{ID: "billing", Verdict: diagnosis.Stuck}}
	}},
	{CertificateEnds, Warning, "in 9 days", func(_ *Facts, b *Broker) {
		b.Certificates = map[string]time.Time{"A": now.Add(99 * day), "B": now.Add(9 * day)}
	}},
	{BackupDamaged, Warning, "2 backup points cannot be restored", func(_ *Facts, b *Broker) {
		b.Backup = &activity.Backup{Damaged: 2}
	}},
	{BackupDamaged, Warning, "the store denies access", func(_ *Facts, b *Broker) {
		b.Backup = &activity.Backup{Unverified: "the store denies access"}
	}},
	{BackupOld, Warning, "no complete backup point", func(_ *Facts, b *Broker) {
		b.Backup = &activity.Backup{Interval: time.Hour, Started: now.Add(-3 * time.Hour)}
	}},
	{BackupOld, Warning, "has failed: the store is away", func(f *Facts, b *Broker) {
		b.Backup = &activity.Backup{Interval: time.Hour, Started: now.Add(-day), Newest: now.Add(-3 * time.Hour)}
		f.Brokers[0].Backup = &activity.Backup{Interval: time.Hour, Started: now, Failure: "the store is away"}
	}},
	{BackupOld, Warning, "gregor backup list", func(_ *Facts, b *Broker) {
		b.Backup = &activity.Backup{Interval: time.Hour, Started: now.Add(-day), Newest: now.Add(-3 * time.Hour), Partial: true}
	}},
	{FileLimit, Problem, "60,000 of 65,536", func(_ *Facts, b *Broker) { b.OpenFiles = 60000 }},
	{ClocksDiffer, Warning, "2 is 60 seconds ahead", func(_ *Facts, b *Broker) { b.ClockOffset = time.Minute }},
	{SchemaRefused, Problem, "2 writes to orders", func(f *Facts, b *Broker) {
		b.SchemaRefusals = []activity.Refusal{{Name: "orders", Count: 1, First: now, Last: now}}
		f.Brokers[0].SchemaRefusals = b.SchemaRefusals
	}},
	{LinkStopped, Problem, "orders has stopped", withMirror(false, "", linkstatus.Mirror{State: linkstatus.Stopped})},
	{LinkSourceWritten, Problem, "offsets 3 to 4 of partition 0", withMirror(false, "", linkstatus.Mirror{
		State: linkstatus.Promoted, Written: []linkstatus.Range{{From: 3, To: 5}},
	})},
	{LinkUnreachable, Warning, "refuses the credentials", withMirror(false, "refuses the credentials", linkstatus.Mirror{})},
	{LinkBehind, Warning, "orders is behind", withMirror(false, "", linkstatus.Mirror{State: linkstatus.Copying, LagSeconds: 61})},
	{ConnectUnavailable, Problem, "HTTP 500", func(f *Facts, _ *Broker) { f.ConnectError = "HTTP 500" }},
	{ConnectorFailed, Problem, "copy has failed Task 1: no space gregor connect status copy", func(f *Facts, _ *Broker) {
		f.ConnectorJobs = []ConnectorJob{
			{Connector: "copy"},
			{"copy", "Task 1", true, "no space\nat write", nil},
			{Connector: "copy", Failed: true},
			{Connector: "fine"},
		}
	}},
	{ApplicationRestoring, Warning, "7 changelog records", func(f *Facts, _ *Broker) {
		f.Applications = []Application{
			{"billing", []ApplicationTask{{true, 3}, {true, 4}, {true, -1}, {false, 9}}},
			{"ready", []ApplicationTask{{true, 0}, {false, 9}}},
		}
	}},
	{LoginsRefused, Warning, "About 60", func(_ *Facts, b *Broker) { b.FailedLogins = 1 }},
	{ClientsThrottled, Warning, "ann exceeded", func(_ *Facts, b *Broker) { b.Throttled = []string{"ann"} }},
	{ListenerOpen, Warning, "PLAINTEXT", func(_ *Facts, b *Broker) { b.OpenListeners = []string{"PLAINTEXT"} }},
}

func TestEachFaultHasOneCause(t *testing.T) {
	guide, err := os.ReadFile("../../docs/reference/causes.md")
	if causes := Causes(healthy(), now); err != nil || len(causes) > 0 {
		t.Fatal(causes, err)
	}
	seen, nothing := map[Kind]bool{}, func(string) bool { return false }
	for _, e := range examples {
		f := healthy()
		e.change(f, &f.Brokers[2])
		hidden := fmt.Sprint(Causes(f.Restricted(Visible{true, nothing, nothing, nothing}), now))
		if regexp.MustCompile("orders|clicks|billing").MatchString(hidden) {
			t.Errorf("names are not hidden: %s", hidden)
		}
		causes := Causes(f, now)
		isExpected := len(causes) == 1 && causes[0].Kind == e.kind && causes[0].Severity == e.severity
		if !isExpected || !strings.Contains(fmt.Sprint(causes), e.text) {
			t.Errorf("got %v, want the %s %s with %q", causes, e.severity, e.kind, e.text)
		}
		seen[e.kind] = true
	}
	for _, kind := range Kinds {
		if !seen[kind] || !bytes.Contains(guide, []byte("| `"+kind+"` |")) {
			t.Errorf("%s lacks an example here or a row in the reference", kind)
		}
	}
}

func TestCausesHaveCommands(t *testing.T) {
	withoutCommand := []Kind{NoMajority, CertificateEnds, FileLimit, ClocksDiffer} // no command of gregor helps
	for _, e := range examples {
		f := healthy()
		e.change(f, &f.Brokers[2])
		if c := Causes(f, now)[0]; (c.Command == "") != slices.Contains(withoutCommand, c.Kind) {
			t.Errorf("%s has the command %q", c.Kind, c.Command)
		}
	}
}

func TestRemediesForDisks(t *testing.T) {
	const retention, balance = "gregor config set clicks retention.ms=604800000", "gregor cluster balance"
	for _, e := range []struct {
		command, alternative string
		change               func(*Facts, *Disk)
	}{
		{retention, balance, func(_ *Facts, d *Disk) { d.Free = 0 }},
		{"", "", func(_ *Facts, d *Disk) { d.Free, d.Logs = 0, 40e9 }},
		{balance, "", func(_ *Facts, d *Disk) { d.Free, d.Largest = 20e9, nil }},
		{retention, "", func(f *Facts, d *Disk) { d.Free, f.Brokers[1].Fenced, f.Brokers[2].Disks[0].Free = 0, true, 20e9 }},
		{"gregor config set broker:0 cordoned.log.dirs=", "", func(_ *Facts, d *Disk) { d.Cordoned = true }},
		{"gregor config set broker:0 cordoned.log.dirs=/b", "", func(f *Facts, d *Disk) {
			d.Cordoned = true
			f.Brokers[0].Disks = append(f.Brokers[0].Disks, Disk{Path: "/b", Cordoned: true}, Disk{Path: "/c"})
		}},
	} {
		f := healthy()
		e.change(f, &f.Brokers[0].Disks[0])
		if c := Causes(f, now)[0]; c.Command != e.command || c.Alternative != e.alternative {
			t.Errorf("got %q and %q, want %q and %q", c.Command, c.Alternative, e.command, e.alternative)
		}
	}
}

func TestWorstFirst(t *testing.T) {
	want := []Cause{
		{Kind: NoMajority, Severity: Problem}, {Kind: DiskFull, Severity: Problem}, {Kind: BrokerDown, Severity: Warning},
		{Kind: TransactionOpen, Severity: Problem}, {Kind: GroupStuck, Severity: Problem}, {Kind: ConnectorFailed, Severity: Problem},
		{Kind: ReplicaBehind, Severity: Warning}, {Kind: GroupSlow, Severity: Warning},
	}
	got := slices.Clone(want)
	slices.Reverse(got)
	Sort(got)
	if fmt.Sprint(got) != fmt.Sprint(want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestCommandQuotesNames(t *testing.T) {
	for name, want := range map[string]string{
		"a.b": "gregor x a.b", "": "gregor x ''", "it's $(so); {}": `gregor x 'it'\''s $(so); {}'`,
		"--all": "", "a\nb": "", "a\u202e": "", "\xff": "",
	} {
		if got := Command("x", name); got != want {
			t.Errorf("%q: got %s, want %s", name, got, want)
		}
	}
}
