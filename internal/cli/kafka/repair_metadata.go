// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"errors"

	"gregor/internal/base/vfs"
	"gregor/internal/broker/node"
)

// MetadataRepair is what the next start of a node will go on with.
type MetadataRepair struct {
	Directory string   `json:"directory"`
	Damage    []string `json:"damage"`
	Topics    int      `json:"topics"`
	Missing   uint64   `json:"missing"` // changes that are known to be gone
	Voters    []int32  `json:"controllers"`
}

// RepairMetadata orders the repair of the metadata log in a log directory; alone
// gives up the other controllers.
func RepairMetadata(dir string, alone bool) (r MetadataRepair, err error) {
	s, err := node.OrderRepair(vfs.OS(), dir, alone)
	if s == nil {
		return r, err
	}
	r = MetadataRepair{
		Directory: dir, Topics: s.Image.TopicCount(), Missing: s.Missing + uint64(s.Skipped), Damage: []string{}, Voters: []int32{},
	}
	for _, d := range s.Damage {
		r.Damage = append(r.Damage, d.Error())
	}
	for _, v := range s.Voters {
		r.Voters = append(r.Voters, v.ID)
	}
	if errors.Is(err, node.ErrOtherControllers) {
		err = ErrOtherControllers
	}
	return r, err
}

// ErrOtherControllers refuses a repair because others may have a whole log.
var ErrOtherControllers = node.ErrOtherControllers
