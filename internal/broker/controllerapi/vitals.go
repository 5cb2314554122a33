// SPDX-License-Identifier: Apache-2.0

package controllerapi

import (
	"encoding/json"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/meta/plan"
	"gregor/internal/protocol/extension"
)

// vitals are the content of extension.TagVitals in a heartbeat and in its response.
type vitals interface{ plan.Vitals | plan.PeerVitals }

func setVitals[T vitals](tags *kmsg.Tags, v *T) {
	if v != nil {
		encoded, _ := json.Marshal(v) // These types cannot fail.
		tags.Set(extension.TagVitals, encoded)
	}
}

// vitalsOf returns nil if the tag is missing or malformed: the heartbeat still counts.
func vitalsOf[T vitals](tags *kmsg.Tags) (v *T) {
	tags.Each(func(tag uint32, encoded []byte) {
		if tag != extension.TagVitals {
			return
		}
		if err := json.Unmarshal(encoded, &v); err != nil {
			v = nil
		}
	})
	return v
}
