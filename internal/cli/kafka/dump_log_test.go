// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gregor/internal/broker/meta"
)

// FuzzDump gives the readers of files any bytes: none may panic, and damage is
// an error or a complaint.
func FuzzDump(f *testing.F) {
	for i, path := range []string{"testdata/log/00000000000000000000.log", "testdata/offsets/00000000000000000000.log", "testdata/snapshot/00000000000000000028.snapshot"} {
		raw, err := os.ReadFile(path)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(uint8(i), raw)
	}
	ends := []string{".log", ".index", ".timeindex", ".snapshot", ".txnindex"}
	f.Fuzz(func(t *testing.T, kind uint8, raw []byte) {
		path := filepath.Join(t.TempDir(), "00000000000000000000")
		for _, end := range []string{".log", ends[int(kind)%len(ends)]} {
			if err := os.WriteFile(path+end, raw, 0o600); err != nil {
				t.Fatal(err)
			}
		}
		e := &Env{Out: io.Discard, Err: io.Discard}
		err := runDumpLog(t.Context(), e, []string{"--offsets-decoder", "--files", path + ends[int(kind)%len(ends)]})
		if quit := (*exit)(nil); err != nil && !errors.As(err, &quit) {
			t.Fatal(err)
		}
	})
}

// TestMetadataHidesSecrets: passwords and the keys of credentials are not in the output.
func TestMetadataHidesSecrets(t *testing.T) {
	t.Parallel()
	const secret = "hunter2"
	brokers := meta.Resource{Type: meta.BrokerResource}
	b := meta.AppendRecord(nil, meta.ScramRecord{ScramUser: meta.ScramUser{Name: "alice", Mechanism: 1}, Scram: meta.Scram{Salt: meta.Secret(secret), StoredKey: meta.Secret(secret), ServerKey: meta.Secret(secret), Iterations: 4096}})
	b = meta.AppendRecord(b, meta.ConfigRecord{Resource: brokers, Key: "listener.name.external.ssl.keystore.password", Value: new(secret)})
	b = meta.AppendRecord(b, meta.ConfigRecord{Resource: brokers, Key: "log.retention.ms", Value: new("1000")})
	text, err := metadataText(b)
	if err != nil || strings.Contains(text, secret) || strings.Contains(text, "aHVudGVy") || strings.Count(text, "[hidden]") != 4 || !strings.Contains(text, "alice") || !strings.Contains(text, "1000") {
		t.Errorf("%s, %v", text, err)
	}
}
