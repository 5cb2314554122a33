// SPDX-License-Identifier: Apache-2.0

package admin_test

import (
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	. "gregor/internal/client/admin"
	"gregor/internal/testing/assert"
)

func TestQuotas(t *testing.T) {
	f := start(t)
	ann := EntityPart{Type: QuotaUser, Name: kmsg.StringPtr("ann")}
	defaultUser := EntityPart{Type: QuotaUser}
	app := EntityPart{Type: QuotaClient, Name: kmsg.StringPtr("app")}
	for i, entity := range [][]EntityPart{{ann}, {defaultUser}, {ann, app}} {
		f.check(AlterQuotas(f.ctx, f.cl, entity, []QuotaValue{{"producer_byte_rate", float64(1000 * (i + 1))}}, nil))
	}
	for _, c := range []struct {
		name   string
		entity []EntityPart
		want   []float64
	}{
		{"all entities", nil, []float64{1000, 2000, 3000}},
		{"a user, without the user's clients", []EntityPart{ann}, []float64{1000}},
		{"the default user", []EntityPart{defaultUser}, []float64{2000}},
		{"any user", []EntityPart{{Type: QuotaUser, Any: true}}, []float64{1000, 2000}},
		{"a client of a user", []EntityPart{ann, app}, []float64{3000}},
		{"a client without a quota of its own", []EntityPart{app}, nil},
	} {
		quotas, err := DescribeQuotas(f.ctx, f.cl, c.entity)
		f.check(err)
		var got []float64
		for _, q := range quotas {
			got = append(got, q.Values[0].Value)
		}
		slices.Sort(got)
		assert.Equal(t, "rates of "+c.name, got, c.want)
	}

	f.check(AlterQuotas(f.ctx, f.cl, []EntityPart{ann}, []QuotaValue{{"request_percentage", 50}}, []string{"producer_byte_rate"}))
	quotas, err := DescribeQuotas(f.ctx, f.cl, []EntityPart{ann})
	f.check(err)
	assert.Equal(t, "quotas after a change", quotas, []Quota{{[]EntityPart{ann}, []QuotaValue{{"request_percentage", 50}}}})
	assert.Equal(t, "their keys", QuotaKeys(quotas), []string{"request_percentage"})

	err = AlterQuotas(f.ctx, f.cl, []EntityPart{ann}, []QuotaValue{{"no_such_rate", 1}}, nil)
	isError(t, "setting an unknown quota", err, kerr.InvalidRequest)
}
