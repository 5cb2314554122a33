// SPDX-License-Identifier: Apache-2.0

package schemas

import (
	"testing"
)

func TestRegistryBeside(t *testing.T) {
	t.Parallel()
	for brokers, want := range map[string]string{
		"a:1,b:2": "a", "a": "a", "PLAINTEXT://a:1": "a", "[::1]:9092": "[::1]", ":9092": "localhost",
	} {
		if got := registryBeside(brokers); got != "http://"+want+":8081" {
			t.Errorf("the registry of %s is %s, want port 8081 of %s", brokers, got, want)
		}
	}
}
