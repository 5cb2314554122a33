// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"slices"
	"strings"
	"testing"

	"gregor/internal/cli/apply/manifest"
	"gregor/internal/client"
	"gregor/internal/client/admin"
	"gregor/internal/security/acl"
	"gregor/internal/testing/assert"
)

// stateOf returns a cluster that has what a file declares, whether or not apply would store it.
func stateOf(text string) State {
	file := read(text)
	s := State{Topics: map[string]Topic{}, Users: map[string]admin.User{}, Quotas: file.Quotas}
	s.Policy = &acl.Policy{BuiltinPrincipals: true}
	for _, t := range file.Topics {
		topic := Topic{Partitions: 2, Replicas: 1, Own: map[string]string{}, Inherited: map[string]string{"cleanup.policy": "delete"}}
		for _, setting := range t.Config {
			topic.Own[setting.Name] = setting.Value
		}
		if strings.Contains(t.Name, "mirror") {
			topic.Link = "old"
		}
		s.Topics[t.Name] = topic
	}

	s.Groups = map[string]map[string]string{}
	for _, g := range file.Groups {
		s.Groups[g.Name] = map[string]string{}
		for _, setting := range g.Config {
			s.Groups[g.Name][setting.Name] = setting.Value
		}
	}

	for _, p := range file.Principals {
		for _, a := range p.ACLs {
			s.ACLs = append(s.ACLs, a.ACL)
		}
		if p.PasswordFile != "" {
			s.Users[p.Name] = admin.NewUser(strings.TrimPrefix(p.Name, manifest.UserPrefix), client.Mechanisms[0])
		}
	}
	return s
}

// outcomeCase has a part of each result that is expected; "" stands for none. changes is compared whole.
type outcomeCase struct {
	cluster, file                    string
	changes, refusal, unmet, warning string
}

func (c outcomeCase) check(t *testing.T, state State) {
	t.Helper()
	p, err := New(read(c.file), state)
	refusal := ""
	if err != nil {
		refusal = err.Error()
	}

	assert.Equal(t, c.file+": changes", summary(p), c.changes)
	for what, texts := range map[string][2]string{
		"refusal": {refusal, c.refusal}, "unmet": {p.Unmet.Error(), c.unmet}, "warning": {p.Warnings.Error(), c.warning},
	} {
		if got, want := texts[0], texts[1]; (got == "") != (want == "") || !strings.Contains(got, want) {
			t.Errorf("%s: %s %q, want %q", c.file, what, got, want)
		}
	}
}

func TestRulesForNobody(t *testing.T) {
	user := func(name, more string) string {
		return "users: [{name: '" + name + "', " + more + "acls: [{topic: t, deny: read}]}]"
	}
	quota := func(name string) string { return "quotas: [{user: '" + name + "', limits: {request_percentage: 1}}]" }
	const account, added = "system:serviceaccount:shop:web", "create + deny read on topic t"
	const literal = "users: [{name: a, acls: [{topic: 'a*', pattern: literal, deny: read}]}]"

	for _, c := range []outcomeCase{
		{cluster: "{}", file: user(account, ""), refusal: "write User:" + account},
		{cluster: "{}", file: user("User:"+account, ""), changes: added},
		{cluster: "{}", file: user(account, "customType: true, "), changes: added},
		{cluster: "{}", file: user("Service:a", ""), refusal: "customType: true"},
		{cluster: "{}", file: user("Service:a", "customType: true, "), changes: added},
		{cluster: "{}", file: user("shop-*", ""), changes: added, warning: "no wildcard"},
		{cluster: "{}", file: "{users: [{name: 'group:a', roles: r}], roles: [{name: r}]}", refusal: "write Group:a"},
		{cluster: "{}", file: literal, refusal: "no topic's name"},
		{cluster: "{}", file: quota("*"), refusal: "write <default>"},
		{cluster: "{}", file: quota("User:ann"), refusal: "write ann"},
		{cluster: "{}", file: quota("<default>"), changes: "create + request_percentage: 1"},
		{cluster: "{}", file: quota(account), changes: "create + request_percentage: 1"},

		// An earlier release has stored the rule.
		{cluster: user(account, ""), file: user(account, ""), unmet: "stored, but has no effect"},
		{cluster: user(account, ""), file: user("User:"+account, ""), changes: added, warning: "absent: true} removes them"},
		{cluster: user(account, ""), file: user(account, "absent: true, "), changes: "delete - deny read on topic t"},
		{cluster: literal, file: literal, unmet: "no topic's name"},
		{cluster: quota("*"), file: quota("*"), unmet: "write <default>"},
		{cluster: quota("*"), file: "quotas: [{user: '*', absent: true}]", changes: "delete - request_percentage: 1"},
	} {
		c.check(t, stateOf(c.cluster))
	}

	stored := stateOf(user(account, "") + "\n---\n" + literal + "\n---\n" + quota("*") + "\n---\n" + quota("ann"))
	assert.Equal(t, "rules that an export names as ineffective", len(stored.Ineffective()), 3)

	// These are Kafka, a custom builder or an earlier release, and a custom authorizer.
	for _, policy := range []*acl.Policy{nil, {}, {BuiltinPrincipals: true, Custom: true}} {
		for _, c := range []outcomeCase{
			{cluster: "{}", file: user("spiffe://shop/web", ""), changes: added, warning: "it is unknown"},
			{cluster: "{}", file: user("user:ann", ""), changes: added, warning: "it is unknown"},
			{cluster: "{}", file: user("user:ann", "customType: true, "), changes: added},
			{cluster: "{}", file: quota("User:ann"), changes: "create + request_percentage: 1", warning: "it is unknown"},
			{cluster: user(account, ""), file: user(account, ""), warning: "it is unknown"},
			{cluster: user(account, ""), file: user("User:"+account, ""), changes: added},
			{cluster: literal, file: literal, warning: "it is unknown"},
		} {
			state := stateOf(c.cluster)
			state.Policy = policy
			c.check(t, state)
		}

		stored.Policy = policy
		assert.Equal(t, "ineffective rules if the brokers may have custom ones", len(stored.Ineffective()), 0)
	}
}

func TestAConditionalTopicKeepsItsModeAndPartitions(t *testing.T) {
	const conditional = "gregor.keys: conditional"
	topic := func(setting string) string { return "topics: [{name: t, config: {" + setting + "}}]" }
	for _, c := range []outcomeCase{
		{cluster: topic(conditional), file: topic(conditional)},
		{cluster: topic(conditional + ", retention.ms: -1, retention.bytes: -1"), file: topic(conditional)},
		{cluster: topic(conditional), file: topic(""), refusal: "cannot be changed or removed"},
		{cluster: topic(""), file: topic(conditional), refusal: "only when a topic is created"},
		{cluster: topic(conditional), file: "topics: [{name: t, partitions: 3, config: {" + conditional + "}}]", refusal: "write partitions: 2"},
		{cluster: topic(conditional), file: topic(conditional + ", retention.ms: 30d"), changes: "loss"},
		{cluster: topic(conditional + ", retention.ms: 30d"), file: topic(conditional), changes: "change - retention.ms: 30d"},
		{cluster: topic("gregor.keys: indexed"), file: topic(""), changes: "change - gregor.keys: indexed"},
	} {
		c.check(t, stateOf(c.cluster))
	}
}

func TestAllButOneNeedsThreeReplicas(t *testing.T) {
	const allButOne = "gregor.flush.replicas: all-but-one"
	const staysDurable = "change + gregor.durable: true, + unclean.leader.election.enable: false"
	topic := func(setting string) string { return "topics: [{name: t, config: {" + setting + "}}]" }
	for _, c := range []outcomeCase{
		{cluster: topic(allButOne), file: topic(allButOne)},
		{cluster: topic(allButOne), file: topic(""), changes: "change - " + allButOne},
		{cluster: topic(allButOne), file: topic("gregor.durable: false"), refusal: "has had"},
		{cluster: topic(""), file: topic(allButOne + ", min.insync.replicas: 1"), refusal: "of at least 2"},
		{cluster: topic(allButOne), file: topic(allButOne + ", gregor.durable: false"), refusal: "cannot have gregor.durable=false"},
		{cluster: topic(allButOne), file: topic(allButOne + ", min.insync.replicas: 1"), changes: "change + min.insync.replicas: 1", warning: "every disk"},
		{
			cluster: "topics: [{name: mirror}]", file: "topics: [{name: mirror, config: {" + allButOne + "}}]",
			unmet: "link old has created it", changes: staysDurable,
		},
	} {
		state := stateOf(c.cluster)
		for name, have := range state.Topics {
			have.Replicas, have.EverAllButOne = 3, strings.Contains(c.cluster, allButOne)
			state.Topics[name] = have
		}
		c.check(t, state)
	}

	for _, hasHadIt := range []bool{false, true} {
		state := State{Topics: map[string]Topic{"t": {Partitions: 1, Replicas: 3, InheritedMinISR: "2", EverAllButOne: hasHadIt}}}
		p := assert.Must(New(read(topic(allButOne)), state))
		assert.Equal(t, "the steps that turn it on", len(p.Configure), 1)
		assert.Equal(t, "whether that cannot be undone", len(p.Irreversible()) > 0, !hasHadIt)
	}

	onOneNode := outcomeCase{cluster: topic(""), file: topic(allButOne), unmet: "needs at least 3 replicas", changes: staysDurable}
	onOneNode.check(t, stateOf(onOneNode.cluster))
	for replicas, wantsIt := range map[int]bool{0: true, 1: false, 3: true} {
		p := assert.Must(New(read(topic(allButOne)), State{DefaultReplicas: replicas}))
		assert.Equal(t, "a new topic has the setting", DeclaresAllButOne(p.Create[0]), wantsIt)
		assert.Equal(t, "a note", len(p.Unmet) > 0, !wantsIt)
	}
}

func TestWhatAMoveNeedsStays(t *testing.T) {
	const mirror = "topics: [{name: mirror, config: {retention.ms: 7d, cleanup.policy: compact}}]"
	const fence = "users: [{name: '*', acls: [{topic: t, deny: write, allow: [read, describe-configs]}, {topic: u, allow: read}]}]"
	const denial = "users: [{name: '*', acls: [{topic: t, deny: write}]}]"
	topic := func(setting string) string { return "topics: [{name: t, config: {" + setting + "}}]" }

	for _, c := range []outcomeCase{
		{cluster: topic("gregor.read.only: true"), file: topic(""), warning: "keeps gregor.read.only: true"},
		{cluster: topic("gregor.protected: true"), file: topic(""), warning: "keeps gregor.protected: true"},
		{cluster: topic("gregor.read.only: false"), file: topic("")},
		{cluster: topic("gregor.read.only: true"), file: topic("gregor.read.only: false"), changes: "change ~ gregor.read.only: true -> false"},
		{cluster: topic("gregor.protected: true"), file: "topics: [{name: t, absent: true}]", refusal: "is protected"},
		{cluster: denial, file: "users: [{name: '*'}]", changes: "change - deny write on topic t"},

		{cluster: mirror, file: "topics: [{name: mirror, config: {retention.ms: 7d}}]"},
		{cluster: mirror, file: "topics: [{name: mirror, config: {retention.ms: 30d}}]", unmet: "it has retention.ms: 7d"},
		{cluster: mirror, file: "topics: [{name: mirror, config: {segment.ms: 1d}}]", unmet: "it has no segment.ms"},
		{cluster: mirror, file: "topics: [{name: mirror, partitions: 3}]", unmet: "it has partitions: 2"},
		{cluster: mirror, file: "topics: [{name: mirror, config: {min.insync.replicas: 1}}]", changes: "change + min.insync.replicas: 1"},
		{cluster: mirror, file: "topics: [{name: mirror, absent: true}]", changes: "loss", warning: "copies anew"},
	} {
		c.check(t, stateOf(c.cluster))
	}

	for _, c := range []outcomeCase{
		{cluster: fence, file: "users: [{name: '*'}]", changes: "change - allow read on topic u", unmet: "may keep clients out"},
		{cluster: denial, file: "users: [{name: '*', absent: true}]", changes: "delete - deny write on topic t"},
	} {
		kafka := stateOf(c.cluster)
		kafka.Policy = nil
		c.check(t, kafka)
	}

	state := stateOf(topic(""))
	state.MirrorsUnknown = true
	outcomeCase{file: topic("segment.ms: 1d"), changes: "change + segment.ms: 1d", warning: "if topic t is a mirror"}.check(t, state)

	exported := stateOf(topic("gregor.read.only: false, gregor.protected: true")).File().Topics[0].Config
	assert.Equal(t, "exported guards", exported, []manifest.Setting{{Name: "gregor.protected", Value: "true"}})
}

func TestIrreversibleChanges(t *testing.T) {
	const cluster = `{topics: [{name: t}, {name: moved, config: {gregor.read.only: true}}],
		roles: [{name: admins, acls: [{cluster: true, allow: all}]}],
		users: [{name: me, roles: admins}, {name: ops, acls: [{cluster: true, allow: alter}]}, {name: ann, passwordFile: p}]}`

	for _, c := range []struct{ file, caller, want string }{
		{"topics: [{name: new}, {name: t, config: {segment.ms: 1d}}]", "", ""},
		{"topics: [{name: t, absent: true}]", "", "records are deleted"},
		{"topics: [{name: t, config: {retention.ms: 1d}}]", "", "records are deleted"},
		{"topics: [{name: t, partitions: 3}]", "", "fewer partitions"},
		{"topics: [{name: t, config: {remote.storage.enable: true}}]", "", "tiering"},
		{"topics: [{name: moved, config: {gregor.read.only: false}}]", "", "accepts records again"},
		{"users: [{name: new, passwordFile: p}]", "", ""},
		{"users: [{name: ann, passwordFile: p}]", "", "present password"},
		{"users: [{name: ann, absent: true}]", "", "present password"},
		{"users: [{name: me}]", "User:me", "lose the right"},
		{"users: [{name: ops}]", "User:me", ""},
		{"users: [{name: ops}]", "", "lose the right"},
		{"roles: [{name: admins}]", "User:me", "lose the right"},
		{"users: [{name: '*', acls: [{cluster: true, deny: all}]}]", "User:me", "lose the right"},
	} {
		state := stateOf(cluster)
		state.Caller = c.caller
		got := assert.Must(New(read(c.file), state)).Irreversible().Error()
		if (got == "") != (c.want == "") || !strings.Contains(got, c.want) {
			t.Errorf("%s by %q: got %q, want %q", c.file, c.caller, got, c.want)
		}
	}
}

// prune returns what the plan deletes, and what is kept.
func prune(state State, file string, broker map[string]*string, prefixes ...string) (deleted, kept []string, _ error) {
	around := Surroundings{TopicNames: map[string]bool{}, Brokers: []map[string]*string{{}, broker}}
	for name := range state.Topics {
		around.TopicNames[name] = true
	}

	target, spared, err := Prune(read(file), state, around, prefixes)
	if err != nil {
		return nil, nil, err
	}
	for _, k := range spared {
		kept = append(kept, k.Kind+" "+k.Name)
	}

	p, err := New(target, state)
	for _, c := range p.Changes {
		if c.IsPruned() && c.Action == Delete {
			deleted = append(deleted, c.Kind+" "+c.Name)
		}
	}
	return deleted, kept, err
}

func TestPruneSparesTopics(t *testing.T) {
	const compacted = "cleanup.policy: compact"
	for _, c := range []struct {
		name, config string
		broker       map[string]*string
		isKept       bool
	}{
		{name: "s.old"},
		{name: "s.table", config: compacted},
		{name: "s.order-status"},
		{name: "s.old", config: "gregor.protected: false"},
		{name: "s.old", broker: map[string]*string{"connect.config.storage.topic": nil}},

		{name: "s.old", config: "gregor.protected: true", isKept: true},
		{name: "s.old", config: "gregor.read.only: true", isKept: true},
		{name: "s.dead", config: "errors.deadletterqueue.group.enable: true", isKept: true},
		{name: "s.mirror", isKept: true},
		{name: "s.app-counts-changelog", isKept: true},
		{name: "s.app-words-repartition", isKept: true},
		{name: "s.app-j-subscription-response-topic", isKept: true},
		{name: "connect-status", isKept: true},
		{name: "control-iceberg", isKept: true},
		{name: "s.checkpoints.internal", isKept: true},
		{name: "s.workers-offsets", config: compacted, isKept: true},
		{name: "s.audit", broker: map[string]*string{"gregor.audit.topic": new("s.audit")}, isKept: true},
		{name: "s.b", broker: map[string]*string{"gregor.backup.connect.topics": new("s.a, s.b")}, isKept: true},
		{name: "s.types", config: compacted, broker: map[string]*string{"registry.kafkastore.topic": nil}, isKept: true},
	} {
		state := stateOf("topics: [{name: s.declared}, {name: other}, {name: " + c.name + ", config: {" + c.config + "}}]")
		deleted, kept, err := prune(state, "topics: [{name: s.declared}]", c.broker, "s.", "con")
		assert.NoError(t, err)

		want := [2][]string{{"topic " + c.name}, nil}
		if c.isKept {
			slices.Reverse(want[:])
		}
		assert.Equal(t, c.name+" with "+c.config+": deleted and kept", [2][]string{deleted, kept}, want)
	}

	state := stateOf("topics: [{name: s.old}, {name: s.table, config: {" + compacted + "}}]")
	_, kept, err := Prune(read("topics: []"), state, Surroundings{BrokerIsDown: true}, Prefixes{"s."})
	assert.NoError(t, err)
	assert.Equal(t, "while a broker is down", kept, []Kept{{Kind: "topic", Name: "s.table", Reason: "it may belong to a service in a broker that is down"}})

	state.MirrorsUnknown = true
	_, _, err = prune(state, "topics: []", nil, "s.")
	assert.Result(t, "pruning with unknown mirrors", "", err, "error: must know which topics are mirrors")
}

func TestPruneSparesACallerWithoutAPassword(t *testing.T) {
	const limits = "limits: {request_percentage: 1}"
	state := stateOf(`{users: [{name: s.root, passwordFile: p}, {name: s.tuner, acls: [{cluster: true, allow: [describe, alter-configs]}]}],
		quotas: [{user: s.root, ` + limits + `}, {user: s.tuner, ` + limits + `}, {user: s.gone, ` + limits + `}]}`)
	state.Policy.SuperUsers = []string{"User:s.root"}

	deleted, _, err := prune(state, "{users: [], quotas: []}", nil, "s.")
	assert.Result(t, "deleted", strings.Join(deleted, "; "), err, "quota user s.gone")
}

func TestPruneSparesTheCaller(t *testing.T) {
	const reads, limits = "acls: [{topic: t, allow: read}]", "limits: {request_percentage: 1}"
	state := stateOf(`{topics: [{name: s.t}],
		roles: [{name: s.admins, acls: [{cluster: true, allow: alter}]}, {name: s.mine, ` + reads + `}, {name: s.used, ` + reads + `},
			{name: s.old, ` + reads + `}],
		users: [{name: s.me, roles: s.mine}, {name: s.ops, roles: s.admins}, {name: s.gone, passwordFile: p}, {name: other, ` + reads + `},
			{name: 'User:s.a:b', ` + reads + `}, {name: '*', ` + reads + `}],
		quotas: [{user: s.me, ` + limits + `}, {user: s.gone, ` + limits + `}, {client: s.app, ` + limits + `},
			{user: other, client: s.app, ` + limits + `}, {user: <default>, ` + limits + `}]}`)
	state.Caller = "User:s.me"

	for _, c := range []struct{ file, deleted, kept string }{
		{"{}", "", ""},
		{"users: []", "user User:s.a:b; user s.gone", "user s.me; user s.ops"},
		{"users: [{name: 's.a:b'}, {name: s.gone}]", "", "user s.me; user s.ops"},
		{"{roles: [], users: [{name: s.gone, roles: s.used}]}", "role s.old; user User:s.a:b",
			"role s.admins; role s.mine; role s.used; user s.me; user s.ops"},
		{"quotas: []", "quota client s.app; quota user s.gone", "quota user s.me"},
	} {
		deleted, kept, err := prune(state, c.file, nil, "s.", "<")
		assert.Result(t, c.file+": deleted", strings.Join(deleted, "; "), err, c.deleted)
		assert.Equal(t, c.file+": kept", strings.Join(kept, "; "), c.kept)
	}
}

func TestTheEndOfAProtectionIsJudgedByTheDefaultsThatReturn(t *testing.T) {
	forever := map[string]string{"log.retention.ms": "-1", "log.retention.bytes": "-1", "log.cleanup.policy": "delete"}
	week := map[string]string{"log.retention.hours": "168", "log.retention.bytes": "-1", "log.cleanup.policy": "delete"}
	for _, c := range []struct {
		config  string
		brokers []map[string]string
		want    string
	}{
		{"", []map[string]string{forever, week}, "~ retention.ms: -1 -> 7d (deletes"},
		{"", nil, "~ retention.ms: -1 -> the brokers' default (deletes"},
		{"retention.ms: 7d", []map[string]string{week}, "~ retention.ms: -1 -> 7d (deletes"},
		{"", []map[string]string{forever}, ""},
		{"retention.ms: -1", []map[string]string{week}, ""},
	} {
		state := stateOf("topics: [{name: t, config: {gregor.protected: true}}]")
		state.Topics["t"].Inherited["retention.ms"], state.Brokers = "-1", c.brokers
		p := assert.Must(New(read("topics: [{name: t, config: {gregor.protected: false, "+c.config+"}}]"), state))
		details := strings.Join(p.Changes[0].Details, ", ")
		if (len(p.Irreversible()) > 0) != (c.want != "") || p.Changes[0].LosesData != (c.want != "") || !strings.Contains(details, c.want) {
			t.Errorf("%q on %v: %+v, want %q", c.config, c.brokers, p.Changes, c.want)
		}
	}
}

func TestPruneRefusesASectionWithoutAValue(t *testing.T) {
	sections := map[string]string{
		"topics": "[{name: s.old}]", "users": "[{name: s.ann, acls: [{topic: t, allow: read}]}]",
		"roles": "[{name: s.role, acls: [{topic: t, allow: read}]}]", "quotas": "[{user: s.ann, limits: {producer_byte_rate: 1000}}]",
		"groups": "[{name: s.workers, config: {gregor.share.order: key}}]",
	}
	for _, section := range manifest.Sections {
		state := stateOf(section + ": " + sections[section])
		for _, value := range []string{"", " null", " ~", "\n# - name: s.old", "\n---\n" + section + ": []"} {
			_, _, err := prune(state, section+":"+value, nil, "s.")
			assert.Result(t, section+":"+value, "", err, "error: line 1: "+section+" has no value")
		}
	}

	state := stateOf("topics: [{name: s.old}]")
	beside, _, err := prune(state, "topics: []\nusers:\nroles:\nquotas:", nil, "s.")
	assert.NoError(t, err)
	assert.Equal(t, "deleted beside sections without a value that delete nothing", beside, []string{"topic s.old"})

	deleted, _, err := prune(state, "topics: []", nil, "s.")
	assert.NoError(t, err)
	assert.Equal(t, "deleted by an empty list", deleted, []string{"topic s.old"})
	assert.Equal(t, "changes without --prune", len(assert.Must(New(read("topics:"), state)).Changes), 0)
}

func TestPruneSparesTheTopicsOfConnectors(t *testing.T) {
	state := stateOf("topics: [{name: s.a}, {name: s.b}]")
	for _, c := range []struct {
		property, value, unknown string
		want                     []string
	}{
		{"offsets.storage.topic", "s.a", "", []string{"s.a"}},
		{"errors.deadletterqueue.topic.name", " s.a ", "", []string{"s.a"}},
		{"schema.history.internal.kafka.topic", "s.b", "", []string{"s.b"}},
		{"iceberg.control.topic", "s.b", "", []string{"s.b"}},
		{"topics", "s.a,s.b", "", nil},
		{"table.name", "s.a", "", nil},
		{"scribe.default.topic", "${topic}", "", nil},
		{"errors.deadletterqueue.topic.name", "${env:DEAD}", "", []string{"s.a", "s.b"}},
		{"", "", "the topic is offline", []string{"s.a", "s.b"}},
	} {
		connectors := map[string]map[string]string{"c": {c.property: c.value}}
		stored := ConfigTopic{Name: "connect-configs", Connectors: connectors, Unreadable: c.unknown}
		around := Surroundings{Workers: Workers{Groups: 1, Stores: []ConfigTopic{stored}}}
		_, kept, err := Prune(read("topics: []"), state, around, Prefixes{"s."})
		assert.NoError(t, err)
		var names []string
		for _, k := range kept {
			names = append(names, k.Name)
		}
		assert.Equal(t, c.property+"="+c.value+c.unknown, names, c.want)
	}
}

func TestOnlyRunningWorkersLeaveATopicUndecided(t *testing.T) {
	var (
		usual       = ConfigTopic{Name: "connect-configs"}
		denied      = ConfigTopic{Name: "connect-configs", Unreadable: "denied"}
		ofFleet     = ConfigTopic{Name: "fleet.config", HasSessionKey: true}
		ofApp       = ConfigTopic{Name: "app-config"}
		deniedGuess = ConfigTopic{Name: "app-config", Unreadable: "denied"}
	)
	for _, c := range []struct {
		workers     Workers
		isUndecided bool
	}{
		{Workers{}, false},
		{Workers{Stores: []ConfigTopic{denied}}, false},
		{Workers{Groups: 1, Stores: []ConfigTopic{usual}}, false},
		{Workers{Groups: 1, Stores: []ConfigTopic{deniedGuess, usual}}, false},
		{Workers{Groups: 2, Stores: []ConfigTopic{usual, ofFleet}}, false},
		{Workers{Groups: 1}, true},
		{Workers{GroupsUnknown: "a coordinator is loading"}, true},
		{Workers{Groups: 1, Stores: []ConfigTopic{denied, ofFleet}}, true},
		{Workers{Groups: 1, Stores: []ConfigTopic{ofApp}}, true},
		{Workers{Groups: 2, Stores: []ConfigTopic{deniedGuess, usual}}, true},
	} {
		state := stateOf("topics: [{name: s.old}, {name: s.safe, config: {gregor.protected: true}}]")
		target, kept, err := Prune(read("topics: []"), state, Surroundings{Workers: c.workers}, Prefixes{"s."})
		assert.NoError(t, err)
		if kept[0].Undecided != c.isUndecided || (len(target.Topics) == 0) != c.isUndecided || kept[len(kept)-1].Undecided {
			t.Errorf("%+v: pruned %v and kept %v, want s.old to be undecided: %t", c.workers, target.Topics, kept, c.isUndecided)
		}
	}
}

func TestConfigTopicsOfWorkers(t *testing.T) {
	around := Surroundings{TopicNames: map[string]bool{}}
	for name := range strings.FieldsSeq("connect-configs connect-offsets a-java-configs a-java-offsets mm2-configs.a.internal " +
		"fleet.config fleet.status app-config") {
		around.TopicNames[name] = true
	}
	assert.Equal(t, "without workers", around.ConfigTopics(), []string{"a-java-configs", "connect-configs", "mm2-configs.a.internal"})
	around.Workers.Groups = 1
	assert.Equal(t, "with workers", around.ConfigTopics(),
		[]string{"a-java-configs", "connect-configs", "fleet.config", "mm2-configs.a.internal"})

	around.TopicNames = map[string]bool{"docker-connect-configs": true}
	assert.Equal(t, "if the other topics are hidden", around.ConfigTopics(), []string{"docker-connect-configs"})
}
