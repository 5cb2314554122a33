// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/testing/assert"
)

func TestFormsOfAddresses(t *testing.T) {
	cl, err := Cluster{App: "app", Brokers: []string{"PLAINTEXT://a.invalid:1, b.invalid", "::1:9093"}}.Client()
	assert.NoError(t, err)
	defer cl.Close()

	assert.Equal(t, "seeds", cl.kgo.OptValue(kgo.SeedBrokers).([]string), []string{"a.invalid:1", "b.invalid:9092", "[::1]:9093"})
}
