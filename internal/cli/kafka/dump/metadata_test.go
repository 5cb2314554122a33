// SPDX-License-Identifier: Apache-2.0

package dump

import (
	"strings"
	"testing"

	"gregor/internal/broker/meta"
)

// TestMetadataHidesSecrets: passwords and the keys of credentials are not in the output.
func TestMetadataHidesSecrets(t *testing.T) {
	t.Parallel()
	const secret = "hunter2"
	brokers := meta.Resource{Type: meta.BrokerResource}
	b := meta.AppendRecord(nil, meta.ScramRecord{
		ScramUser: meta.ScramUser{Name: "alice", Mechanism: 1},
		Scram:     meta.Scram{Salt: meta.Secret(secret), StoredKey: meta.Secret(secret), ServerKey: meta.Secret(secret), Iterations: 4096},
	})
	b = meta.AppendRecord(b, meta.ConfigRecord{Resource: brokers, Key: "listener.name.external.ssl.keystore.password", Value: new(secret)})
	b = meta.AppendRecord(b, meta.ConfigRecord{Resource: brokers, Key: "plugin.login", Value: new(secret)})
	b = meta.AppendRecord(b, meta.ConfigRecord{Resource: brokers, Key: "log.retention.ms", Value: new("1000")})
	text, err := metadataText(b)
	if err != nil {
		t.Fatal(err)
	}
	for part, want := range map[string]int{secret: 0, "aHVudGVy": 0, "[hidden]": 5, "alice": 1, "1000": 1} {
		if got := strings.Count(text, part); got != want {
			t.Errorf("%s occurs %d times, want %d, in %s", part, got, want, text)
		}
	}
}
