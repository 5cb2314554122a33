// SPDX-License-Identifier: Apache-2.0

package handover

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"

	"gregor/internal/base/textfile"
	"gregor/internal/broker/meta"
	"gregor/internal/broker/node/takeover/kafkameta"
)

// Plan is what all nodes of a handover must agree on. It holds secrets.
type Plan struct {
	// Metadata has Gregor's records, by which each node makes its checks.
	Metadata []byte `json:"metadata"`
	// Snapshot has Kafka's records. Its end and epoch are the index and the term of Gregor's last entry, so that
	// Kafka never takes the snapshots of two different plans for the same one.
	Snapshot kafkameta.Snapshot `json:"snapshot"`
	// Voters has the address of each of Kafka's controllers. With AddsListener, Gregor had no listener there.
	Voters       map[int32]string `json:"voters"`
	AddsListener bool             `json:"adds_listener"`
	// Pinned has the settings that topics get because Kafka's defaults would delete their records.
	Pinned map[string]map[string]string `json:"pinned"`
	// DeletesTopics is delete.topic.enable of the controller that made the plan.
	DeletesTopics bool          `json:"deletes_topics"`
	Confirmed     Confirmations `json:"confirmed"`

	image *meta.Image
	// lacksELR is set for a plan of version 1, whose snapshot has no eligible leader replicas.
	lacksELR bool
}

// A plan of version 2 relies on markers in the exported directories, which one of version 1 does not.
const (
	planMagic       = "gregor-handover-plan "
	planHeader      = planMagic + "2 "
	firstPlanHeader = planMagic + "1 "
)

// MaxPlanBytes bounds the file of a plan. A million partitions need a third of it.
const MaxPlanBytes = 1 << 30

// IsPlan tells whether a file begins like a plan.
func IsPlan(content []byte) bool { return bytes.HasPrefix(content, []byte(planMagic)) }

// Encode returns the content of the plan's file.
func (p *Plan) Encode() ([]byte, error) {
	body, err := json.Marshal(p)
	return fmt.Appendf(nil, "%s%x\n%s\n", planHeader, sha256.Sum256(body), body), err
}

// ParsePlan reads the result of Encode, also after a transfer has changed its encoding or its line ends.
func ParsePlan(content []byte) (*Plan, error) {
	text, err := textfile.Decode(content)
	p := &Plan{lacksELR: bytes.HasPrefix(text, []byte(firstPlanHeader))}
	if err != nil || (!p.lacksELR && !bytes.HasPrefix(text, []byte(planHeader))) {
		return nil, errors.New("the file is damaged, or is no plan of this release: make one with gregor handover plan")
	}
	sum, body, _ := bytes.Cut(text[len(planHeader):], []byte("\n"))
	body = bytes.TrimSpace(body)
	if string(bytes.TrimSpace(sum)) != fmt.Sprintf("%x", sha256.Sum256(body)) {
		return nil, errors.New("the plan is damaged: copy it again, or make a new one")
	}

	if err := p.decode(body); err != nil {
		return nil, fmt.Errorf("the plan cannot be read, so make it with the release of this node: %w", err)
	}
	return p, nil
}

func (p *Plan) decode(body []byte) error {
	if err := json.Unmarshal(body, p); err != nil {
		return err
	}
	records, err := meta.DecodeRecords(p.Metadata)
	if err != nil {
		return err
	}

	loader := meta.NewLoader(0)
	for _, r := range records {
		if err := loader.Add(r); err != nil {
			return err
		}
	}
	p.image = loader.Image()
	return nil
}
