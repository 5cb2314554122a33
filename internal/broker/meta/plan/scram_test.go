// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/meta"
	"gregor/internal/protocol/extension"
	"gregor/internal/testing/assert"
)

func TestAllMechanismsOfAUserChangeOrNone(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name       string
		mechanisms []int8
		code       int16
		records    int
	}{
		{"both mechanisms", []int8{1, 2}, 0, 2},
		{"one of them twice", []int8{1, 2, 1}, kerr.DuplicateResource.Code, 0},
		{"the second is unknown", []int8{1, 3}, kerr.UnsupportedSaslMechanism.Code, 0},
	} {
		req := kmsg.NewPtrAlterUserSCRAMCredentialsRequest()
		req.UnknownTags.Set(extension.TagAllMechanisms, nil)
		for _, m := range c.mechanisms {
			req.Upsertions = append(req.Upsertions, kmsg.AlterUserSCRAMCredentialsRequestUpsertion{
				Name: "ann", Mechanism: m, Iterations: minScramIterations, Salt: []byte("s"), SaltedPassword: []byte("x"),
			})
		}

		records, resp := AlterSCRAMCredentials(meta.Empty(), req)
		assert.Equal(t, c.name+": results", len(resp.Results), 1)
		assert.Equal(t, c.name+": error code", resp.Results[0].ErrorCode, c.code)
		assert.Equal(t, c.name+": records", len(records), c.records)
	}
}
