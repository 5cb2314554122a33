// SPDX-License-Identifier: Apache-2.0

package connectors

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/client"
	"gregor/internal/testing/assert"
)

func TestTheLoginReachesOnlyItsOwnTopics(t *testing.T) {
	acls := workerLogin{user: "java", group: "g", topics: []string{"shop*", "one"}}.acls()
	for topic, want := range map[string]bool{"shop.people": true, "one": true, "g-java-offsets": true, "one2": false, "g-configs": false} {
		reached := false
		for _, acl := range acls {
			matches := acl.Name == topic || (acl.Pattern == kmsg.ACLResourcePatternTypePrefixed && strings.HasPrefix(topic, acl.Name))
			reached = reached || (acl.Type == kmsg.ACLResourceTypeTopic && matches)
		}
		assert.Equal(t, "an ACL covers "+topic, reached, want)
	}
}

func TestOnlyTheCertificatesOfATrustStoreAreCopied(t *testing.T) {
	block := func(kind string) string { return "-----BEGIN " + kind + "-----\nAAAA\n-----END " + kind + "-----" }
	store := filepath.Join(t.TempDir(), "admin.pem")
	assert.NoError(t, os.WriteFile(store, []byte(block("PRIVATE KEY")+"\n"+block("CERTIFICATE")), 0o600))

	properties := client.Properties{"ssl.truststore.location": store, "ssl.truststore.password": "secret"}
	assert.NoError(t, includeTruststore(properties))
	want := client.Properties{"ssl.truststore.type": "PEM", "ssl.truststore.certificates": block("CERTIFICATE")}
	assert.Equal(t, "properties", properties, want)
}
