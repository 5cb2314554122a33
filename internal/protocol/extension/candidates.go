// SPDX-License-Identifier: Apache-2.0

package extension

import (
	"encoding/json"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// SetCandidates sets TagCandidates.
func SetCandidates(p *kmsg.DescribeTopicPartitionsResponseTopicPartition, replicas []int32) {
	content, _ := json.Marshal(replicas) // Numbers always encode.
	p.UnknownTags.Set(TagCandidates, content)
}

// Candidates returns the replicas in TagCandidates. A malformed value counts as none.
func Candidates(p *kmsg.DescribeTopicPartitionsResponseTopicPartition) (replicas []int32) {
	content, _ := Find(&p.UnknownTags, TagCandidates)
	if json.Unmarshal(content, &replicas) != nil {
		return nil
	}
	return replicas
}
