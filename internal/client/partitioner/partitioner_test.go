// SPDX-License-Identifier: Apache-2.0

package partitioner

import (
	"testing"

	"gregor/internal/testing/assert"
)

// The partitions, of 6 and of 1,000, were computed by kafka-clients 4.4.0, librdkafka 2.0.2 and Sarama 1.61.1.
func TestPartitionsAreThoseOfTheLibraries(t *testing.T) {
	for key, want := range map[string][3][2]int{
		"":             {{3, 681}, {0, 0}, {3, 35}},
		"a":            {{4, 524}, {3, 907}, {0, 76}},
		"ab":           {{2, 434}, {5, 885}, {0, 946}},
		"abc":          {{3, 107}, {0, 578}, {5, 331}},
		"user-17":      {{0, 380}, {1, 953}, {5, 969}},
		"account/0042": {{0, 412}, {5, 967}, {5, 439}},
		"Köln":         {{4, 918}, {5, 715}, {3, 147}},
	} {
		for name, column := range map[string]int{"Java": 0, "murmur2": 0, "librdkafka": 1, "crc32": 1, "sarama": 2, "fnv1a": 2} {
			hash := assert.Must(Named(name))
			assert.Equal(t, name+" of "+key, [2]int{hash([]byte(key), 6), hash([]byte(key), 1000)}, want[column])
		}
	}

	_, err := Named("python")
	assert.Result(t, "python", "", err, "error: expected java")
}
