// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"errors"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/base/lazyregexp"
	"gregor/internal/cli/apply/manifest"
	"gregor/internal/client/retention"
	"gregor/internal/client/streamsapp"
	"gregor/internal/config"
	"gregor/internal/config/servicetopic"
)

// Prefixes are the beginnings of the names that --prune may delete. None is empty.
type Prefixes []string

// Match tells whether a name begins with one of the prefixes. The names that stand for everybody never do.
func (p Prefixes) Match(name string) bool {
	begins := func(prefix string) bool { return strings.HasPrefix(name, prefix) }
	return name != "*" && name != manifest.Default && slices.ContainsFunc(p, begins)
}

// Surroundings is what --prune must know beside the State.
type Surroundings struct {
	// TopicNames has all topics that the user may describe, also those outside the prefixes.
	TopicNames map[string]bool
	// Brokers has the settings of each broker. A value that it does not reveal is nil.
	Brokers []map[string]*string
	// BrokerIsDown is set if a broker with replicas is missing from them.
	BrokerIsDown bool
	Workers      Workers
}

// Kept is something that --prune spares, although it has a prefix and the file leaves it out.
type Kept struct {
	Kind   string `json:"kind"`
	Name   string `json:"name"`
	Reason string `json:"reason"`
	// Undecided is set if it stays only because the command cannot tell whether it may go. The run then fails.
	Undecided bool `json:"undecided,omitempty"`
}

type pruner struct {
	prefixes Prefixes
	state    State
	file     manifest.File
	kept     []Kept
	// needed has the reasons for which principals are spared.
	needed map[string]string
	// deletesIn has the sections in which something is pruned.
	deletesIn map[string]bool
}

// pruned is the entry of a declaration that Prune adds.
var pruned = manifest.Entry{Absent: true}

// IsPruned tells whether the change is asked for by no line of a file.
func (c Change) IsPruned() bool { return c.Line == pruned.Line }

// Prune returns the file with absent: true for all that has a prefix, is not declared, and is not spared. It looks only
// at the sections that the file has, so a file of topics deletes no users.
//
// It deletes nothing in a section without a value, and refuses instead: that is what a truncated file or a template without its
// input looks like.
func Prune(file manifest.File, state State, around Surroundings, prefixes Prefixes) (manifest.File, []Kept, error) {
	p := &pruner{prefixes: prefixes, state: state, file: file, needed: neededPrincipals(file, state), deletesIn: map[string]bool{}}
	p.file.Topics = slices.Clone(file.Topics)
	p.file.Principals = slices.Clone(file.Principals)
	p.file.Quotas = slices.Clone(file.Quotas)
	p.file.Groups = slices.Clone(file.Groups)

	if file.Sections["topics"] {
		if err := p.topics(around); err != nil {
			return file, nil, err
		}
	}
	p.principals()
	if file.Sections["quotas"] {
		p.quotas()
	}
	if file.Sections["groups"] {
		p.groups()
	}

	var problems manifest.Problems
	for _, section := range file.Valueless {
		if p.deletesIn[section.Name] {
			problems.Addf(section.Line, "%[1]s has no value, so --prune ignores that section; write %[1]s: [] if there are to be none", section.Name)
		}
	}
	if len(problems) > 0 {
		return file, nil, problems
	}
	return p.file, p.kept, nil
}

// spares records a reason, if there is one. Otherwise the caller must prune the thing.
func (p *pruner) spares(kind, name, reason string) bool {
	if reason == "" {
		p.deletesIn[kind+"s"] = true
		return false
	}
	p.kept = append(p.kept, Kept{Kind: kind, Name: name, Reason: reason})
	return true
}

func (p *pruner) topics(around Surroundings) error {
	declared := map[string]bool{}
	for _, t := range p.file.Topics {
		declared[t.Name] = true
	}

	services := servicesOf(around)
	for _, name := range slices.Sorted(maps.Keys(p.state.Topics)) {
		if declared[name] || !p.prefixes.Match(name) {
			continue
		}
		if p.state.MirrorsUnknown {
			return errors.New("--prune must know which topics are mirrors, and that needs describe on the cluster")
		}

		reason := reasonToKeep(name, p.state.Topics[name], services)
		if reason == "" && services.connectorsUnknown != "" {
			reason = "it may be a connector's own topic, because " + services.connectorsUnknown
			p.kept = append(p.kept, Kept{Kind: "topic", Name: name, Reason: reason, Undecided: true})
			continue
		}
		if !p.spares("topic", name, reason) {
			p.file.Topics = append(p.file.Topics, manifest.Topic{Entry: pruned, Name: name})
		}
	}
	return nil
}

// services is what is known about the topics of the services.
type services struct {
	exists func(topic string) bool
	// named has the topics that a setting of a broker names.
	named map[string]bool
	// hiddenSetting is a setting that names a topic, and whose value no broker reveals.
	hiddenSetting string
	brokerIsDown  bool
	// ofConnectors has the reasons to spare the topics of connectors, and connectorsUnknown why it may lack some of running ones.
	ofConnectors      map[string]string
	connectorsUnknown string
}

func servicesOf(around Surroundings) services {
	s := services{exists: func(topic string) bool { return around.TopicNames[topic] }, named: map[string]bool{}}
	s.brokerIsDown = around.BrokerIsDown
	s.ofConnectors, _ = connectorTopics(around.Workers.Stores)
	if around.Workers.mayRun() {
		s.connectorsUnknown = around.ConnectorsUnknown()
	}

	for _, settings := range around.Brokers {
		for name, value := range settings {
			switch {
			case !strings.HasSuffix(name, ".topic") && !strings.HasSuffix(name, ".topics"):
			case value == nil:
				s.hiddenSetting = max(s.hiddenSetting, name)
			default:
				for _, topic := range config.SplitList(*value) {
					s.named[topic] = true
				}
			}
		}
	}
	return s
}

var (
	// stateName matches what users call the topics of a service that runs elsewhere, whose settings nobody here can read.
	stateName = lazyregexp.New(`(?:^|[-_.])(?:configs?|offsets?|status(?:es)?|schemas)$`)
	// reservedName matches the topics of other products, and the checkpoints and heartbeats of MirrorMaker.
	reservedName = lazyregexp.New(`^_|[-.]internal$|(?:^|\.)heartbeats$`)
)

// reasonToKeep returns "" for a topic that may be deleted. Connect and the registry keep their state in compacted topics.
func reasonToKeep(name string, t Topic, s services) string {
	isCompacted := strings.Contains(t.effective(retention.Policy), "compact")
	switch {
	case t.isOn(protected):
		return "it is protected"
	case t.Link != "":
		return "it is a mirror of link " + t.Link
	case t.isOn(config.TopicReadOnly):
		return "it is read-only, so it may be the source of a move to another cluster"
	case s.named[name], servicetopic.List{}.Kind(name, s.exists) != servicetopic.None:
		return "it belongs to a service"
	case s.ofConnectors[name] != "":
		return s.ofConnectors[name]
	case t.isOn("errors.deadletterqueue.group.enable"):
		return "it takes the dead letters of share groups"
	case streamsapp.HasInternalSuffix(name):
		return "it is named like an internal topic of Streams"
	case reservedName().MatchString(name), isCompacted && stateName().MatchString(name):
		return "it is named like the topic of a service"
	case isCompacted && s.hiddenSetting != "":
		return "it may be the one that the brokers' " + s.hiddenSetting + " names"
	case isCompacted && s.brokerIsDown:
		return "it may belong to a service in a broker that is down"
	}
	return ""
}

// neededPrincipals returns the caller, all who may be the caller, and the roles that they or the file's users have.
func neededPrincipals(file manifest.File, state State) map[string]string {
	callers := map[string]string{}
	if state.Caller == "" {
		for admin := range administrators(state.ACLs, kmsg.ACLOperationAlterConfigs) {
			callers[admin] = "it may change quotas, so it may be the user of this command"
		}
	}
	for admin := range administrators(state.ACLs, kmsg.ACLOperationAlter) {
		callers[admin] = "it may alter the cluster, so this command may depend on it"
	}
	if state.Policy != nil {
		for _, admin := range state.Policy.SuperUsers {
			callers[admin] = "it is a super user, so this command or the nodes may depend on it"
		}
	}
	if state.Caller != "" {
		callers[state.Caller] = "it is the user of this command"
	}

	needed := maps.Clone(callers)
	for _, a := range state.ACLs {
		if isBinding(a) && callers[a.Principal] != "" && needed[a.Name] == "" {
			needed[a.Name] = "it is assigned to " + a.Principal + ", which may be the user of this command"
		}
	}
	for _, user := range file.Principals {
		for _, a := range user.ACLs {
			if isBinding(a.ACL) && !user.Absent && needed[a.Name] == "" {
				needed[a.Name] = "the file assigns it"
			}
		}
	}
	return needed
}

func (p *pruner) principals() {
	// A user whose name has a colon counts as declared even if the file lacks its type.
	declared := map[string]bool{}
	for _, want := range p.file.Principals {
		declared[want.Name] = true
		declared[manifest.UserPrefix+want.Name] = !want.Absent || declared[manifest.UserPrefix+want.Name]
	}

	for _, have := range p.state.principals() {
		kind, name := manifest.Label(have.Name)
		hasPrefix := p.prefixes.Match(name) || p.prefixes.Match(strings.TrimPrefix(name, manifest.UserPrefix))
		if !p.file.Sections[kind+"s"] || declared[have.Name] || !hasPrefix {
			continue
		}

		if !p.spares(kind, name, p.needed[have.Name]) {
			p.file.Principals = append(p.file.Principals, manifest.Principal{Entry: pruned, Name: have.Name})
		}
	}
}

func (p *pruner) quotas() {
	declared := map[manifest.Entity]bool{}
	for _, q := range p.file.Quotas {
		declared[q.Entity] = true
	}

	for _, have := range p.state.sortedQuotas() {
		owner := have.Entity.User
		if owner == "" || owner == manifest.Default {
			owner = have.Entity.Client
		}
		if declared[have.Entity] || !p.prefixes.Match(owner) {
			continue
		}

		if !p.spares("quota", have.Entity.String(), p.needed[manifest.UserPrefix+have.Entity.User]) {
			p.file.Quotas = append(p.file.Quotas, manifest.Quota{Entry: pruned, Entity: have.Entity})
		}
	}
}
