// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"gregor/internal/base/vfs"
	"gregor/internal/broker/node"
	"gregor/internal/broker/quorum"
)

// MetadataRepair is what the next start of a node will go on with.
type MetadataRepair struct {
	Directory string   `json:"directory"`
	Damage    []string `json:"damage"`
	Topics    int      `json:"topics"`
	// Missing counts the changes that the log itself shows to be gone. It cannot show those after its end.
	Missing uint64  `json:"missing"`
	Voters  []int32 `json:"controllers"`
	// Founding, Term and Index say how new the log is. Logs of one founding compare by term, and then by index.
	Founding int64  `json:"founding"`
	Term     uint64 `json:"term"`
	Index    uint64 `json:"index"`
	// LaterChanges is always "unknown". Even the log of a single node may be an older copy.
	LaterChanges string `json:"later_changes"`
}

// RepairMetadata orders the repair of the metadata log in a log directory; alone
// gives up the other controllers.
func RepairMetadata(dir string, alone bool) (r MetadataRepair, err error) {
	s, err := node.OrderRepair(vfs.OS(), dir, alone)
	if s == nil {
		return r, err
	}
	return describeRepair(dir, s), err
}

// InspectMetadata returns what RepairMetadata would, and changes nothing.
func InspectMetadata(dir string) (MetadataRepair, error) {
	s, err := node.ReadMetadata(vfs.OS(), dir)
	if err != nil {
		return MetadataRepair{}, err
	}
	return describeRepair(dir, s), nil
}

func describeRepair(dir string, s *quorum.Salvage) MetadataRepair {
	r := MetadataRepair{
		Directory: dir, Topics: s.Image.TopicCount(), Missing: s.Missing + uint64(s.Skipped), Damage: []string{}, Voters: []int32{},
		Founding: s.Image.Created(), LaterChanges: "unknown",
	}
	r.Term, r.Index = s.Position()
	for _, d := range s.Damage {
		r.Damage = append(r.Damage, d.Error())
	}
	for _, v := range s.Voters {
		r.Voters = append(r.Voters, v.ID)
	}
	return r
}

// ErrOtherControllers refuses a repair because others may have a whole log.
var ErrOtherControllers = node.ErrOtherControllers
