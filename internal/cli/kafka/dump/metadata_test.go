// SPDX-License-Identifier: Apache-2.0

package dump

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"gregor/internal/broker/meta"
	"gregor/internal/protocol/batch"
	"gregor/internal/testing/assert"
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

func TestEveryRecordOfAMetadataEntryIsDecoded(t *testing.T) {
	t.Parallel()
	const entry, change = `{"type":"RaftEntry","data":{"kind":`, `{"type":"Change","data":{"baseVersion":3,"timestamp":4}}`
	topic := meta.AppendRecord(nil, meta.TopicRecord{Name: "t"})
	for _, c := range []struct {
		values [][]byte
		want   []string
	}{
		{[][]byte{{0, 5, 2}}, []string{entry + `"empty","index":5,"term":2}}`}},
		{[][]byte{{1, 5, 2}, {0, 1, 6, 8}, topic}, []string{entry + `"change"`, change, `{"type":"TopicRecord"`}},
		{[][]byte{{2, 5, 2}, {2, 16}}, []string{entry + `"voters"`, `{"type":"VoterChange"`}},
		{[][]byte{{1, 5, 2}, {0, 1, 6, 8}, {120, 0, 0}, topic}, []string{entry, change, "Error at 2", `{"type":"TopicRecord"`}},
		{[][]byte{{1, 5, 3}, {0, 1, 6, 8}, topic}, []string{"Error at 0", "Error at 1", `{"type":"TopicRecord"`}},
	} {
		b := batch.NewBuilder(batch.None)
		b.SetLeaderEpoch(2)
		for _, value := range c.values {
			b.Append(4, nil, value)
		}
		path := filepath.Join(t.TempDir(), "00000000000000000000.log")
		assert.NoError(t, os.WriteFile(path, assert.Must(b.Bytes()), 0o600))

		var out strings.Builder
		assert.NoError(t, Files(&out, &out, Options{IsMetadata: true, MaxBytes: DefaultMaxBytes}, path))
		payloads := strings.Split(out.String(), " payload: ")[1:]
		if !slices.EqualFunc(payloads, c.want, strings.HasPrefix) {
			t.Errorf("the payloads are %q, want them to begin with %q", payloads, c.want)
		}
	}
}
