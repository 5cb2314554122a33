// SPDX-License-Identifier: Apache-2.0

package config

import (
	"cmp"
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// Takeover is the broker property by which the user agrees that a node starts on Kafka's directories.
const Takeover = "gregor.kafka.takeover"

// TakeoverLostControllers names the controllers of Kafka for which a takeover does not wait.
const TakeoverLostControllers = "gregor.kafka.takeover.lost.controllers"

var takeoverRows = []Property{
	{
		Name: Takeover, Type: Boolean, Default: "false", Importance: Medium,
		Doc: "Start on the log directories of a stopped Kafka node, and accept the settings for ZooKeeper. Kafka's files stay as they are, but Kafka starts again only after `gregor takeover undo`.",
	},
	{
		Name: TakeoverLostControllers, Type: List, Default: "", Importance: Low, Valid: nodeIDs(),
		Doc: "The ids of Kafka's controllers that will not start, so that a takeover does not wait for their metadata. A majority must remain.",
	},
}

func nodeIDs() Valid {
	return Valid{Text: "node ids", Why: "it must be a list of node ids", ok: func(v any) bool {
		ids, _ := v.([]string)
		return !slices.ContainsFunc(ids, func(id string) bool {
			_, err := strconv.ParseUint(id, 10, 31)
			return err != nil
		})
	}}
}

// TakesOver tells whether the user has agreed to a takeover.
func (s *Settings) TakesOver() bool {
	value, _, _ := s.Written(Takeover)
	return IsTrue(value)
}

// LostKafkaControllers returns the ids in TakeoverLostControllers.
func (s *Settings) LostKafkaControllers() (ids []int32) {
	for _, text := range s.list(TakeoverLostControllers) {
		id, _ := Integer(text)
		ids = append(ids, int32(id))
	}
	return ids
}

// ZooKeeper returns zookeeper.connect, which only a takeover reads.
func (s *Settings) ZooKeeper() string {
	value, _, _ := s.Written("zookeeper.connect")
	return strings.TrimSpace(value)
}

// ZooKeeperAuthorizers are the classes that decide by the same ACLs as StandardAuthorizer, and keep them in ZooKeeper.
var ZooKeeperAuthorizers = []string{"kafka.security.authorizer.AclAuthorizer", "kafka.security.auth.SimpleAclAuthorizer"}

// replaceZooKeeperAuthorizer lets a takeover use the properties file of a broker with ZooKeeper as it is.
func (s *Settings) replaceZooKeeperAuthorizer() {
	const name = "authorizer.class.name"
	for _, layer := range s.layers {
		if e := layer[name]; s.TakesOver() && slices.Contains(ZooKeeperAuthorizers, strings.TrimSpace(e.value)) {
			e.value = StandardAuthorizer
			layer[name] = e
		}
	}
}

// useGeneratedNodeID gives the id -1, which is Kafka's default, its meaning there: the other name of the property counts,
// or else the id that ZooKeeper once generated. That id is only in meta.properties. If there is no such id, -1 stays and is refused.
//
// Differs from Kafka: since 4.0 it generates no ids, and refuses a -1 that is written out.
func (s *Settings) useGeneratedNodeID() {
	const generated = "-1"
	names := []string{"node.id", "broker.id"}
	hasID, wantsStored := false, s.TakesOver() && s.ZooKeeper() != ""
	for _, name := range names {
		if value, _, isWritten := s.Written(name); strings.TrimSpace(value) == generated {
			wantsStored = true
		} else if isWritten {
			hasID = true
		}
	}

	var stored entry
	if wantsStored && !hasID {
		stored = s.storedNodeID()
	}
	if !hasID && stored.value == "" {
		return
	}

	for _, layer := range s.layers {
		for _, name := range names {
			if strings.TrimSpace(layer[name].value) == generated {
				delete(layer, name)
			}
		}
	}
	if !hasID {
		s.layers[FromOverride]["node.id"] = stored
		s.warnings = append(s.warnings, fmt.Sprintf("the id of this node is only in %s; set node.id=%s", stored.where, stored.value))
	}
}

// storedNodeID returns the id in the first log directory that has one. Opening a directory reports a file that cannot be read.
func (s *Settings) storedNodeID() entry {
	for _, dir := range SplitList(s.firstSet("log.dirs", "log.dir").value) {
		path := filepath.Join(dir, "meta.properties")
		text, _ := readAllowed(path, "")
		assignments, _ := ParseProperties(text)
		stored := Last(assignments)
		if id := cmp.Or(stored["node.id"], stored["broker.id"]); id != "" {
			return entry{value: id, where: path}
		}
	}
	return entry{}
}

func isOfZooKeeper(name string) bool {
	return strings.HasPrefix(name, "zookeeper.") || strings.HasPrefix(name, "password.encoder.")
}

// Relocate makes the typed view name other directories than the settings do: homes has the new path for each old one.
// It must be called before any part of the node has read the paths. Subscribers are not told.
func (l *Live) Relocate(homes map[string]string) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	s := *l.current.Load()
	s.homes = homes
	view, err := s.view()
	if err != nil {
		return err
	}

	s.broker = s.relocated(view)
	l.current.Store(&s)
	return nil
}

// relocated changes the paths in a new view.
func (s *Settings) relocated(b *Broker) *Broker {
	moved := func(paths ...string) []string {
		paths = slices.Clone(paths)
		for i, path := range paths {
			if home, found := s.homes[path]; found {
				paths[i] = home
			}
		}
		return paths
	}
	b.LogDirs, b.CordonedDirs = moved(b.LogDirs...), moved(b.CordonedDirs...)
	b.MetadataLogDir = moved(b.MetadataLogDir)[0]
	return b
}
