// SPDX-License-Identifier: Apache-2.0

package controllerapi

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/meta/plan"
	"gregor/internal/protocol/extension"
)

func TestMalformedVitalsCountAsNone(t *testing.T) {
	t.Parallel()
	for encoded, valid := range map[string]bool{
		``: false, `null`: false, `{"disk_delay_ns":"x"}`: false, `{"later":1,"conditions":[{"kind":"later"}]}`: true,
	} {
		var tags kmsg.Tags
		tags.Set(extension.TagVitals, []byte(encoded))
		if got := vitalsOf[plan.Vitals](&tags); got != nil != valid {
			t.Errorf("vitals of %q = %+v, want some: %v", encoded, got, valid)
		}
	}
}
