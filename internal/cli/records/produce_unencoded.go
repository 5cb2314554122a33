// SPDX-License-Identifier: Apache-2.0

package records

import (
	"bytes"
	"context"
	"fmt"
	"net"
	"net/http"
	"os"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/cli/schemas"
	"gregor/internal/client"
	"gregor/internal/client/bootstrap"
	"gregor/internal/schema"
	"gregor/internal/schema/registryclient"
	"gregor/internal/service/recordtext"
)

// hintTimeout bounds the delay by a registry that the command does not need.
const hintTimeout = time.Second

// warnIfUnencoded takes the first record with a value. It warns if that value is plain JSON although the topic has a schema.
func (p *producer) warnIfUnencoded(ctx context.Context, topic string, r *kgo.Record) {
	isPlainJSON := bytes.HasPrefix(bytes.TrimSpace(r.Value), []byte("{")) && recordtext.LastHeader(r, schema.HeaderName(false)) == nil
	properties, err := p.Properties()
	if !isPlainJSON || p.input.valueFormat != "" || err != nil {
		return
	}
	isNamed := p.URL != "" || properties["schema.registry.url"] != "" || os.Getenv("SCHEMA_REGISTRY_URL") != ""
	if !isNamed && !isLocalAndOpen(p.Brokers, properties) {
		return
	}

	ctx, cancel := context.WithTimeout(ctx, hintTimeout)
	defer cancel()
	quiet := schemas.RegistryConnection{Connection: *p.Quiet(), URL: p.URL}
	registry, err := quiet.ClusterRegistry(ctx)
	if err != nil {
		return
	}
	var versions []int
	err = registry.Do(ctx, http.MethodGet, registryclient.SubjectPath(topic+"-value")+"/versions", nil, &versions)
	if err == nil && len(versions) > 0 {
		fmt.Fprintf(p.Env.Err, "warning: the values are sent as plain JSON, although the subject %s-value has a schema. "+
			"Consumers that expect the schema cannot read them; --encode encodes JSON with it\n", topic)
	}
}

// isLocalAndOpen reports whether a mere hint may try the registry's default address. A hint is no reason
// to send a password to an address that nobody has named, or to wait for a firewall.
func isLocalAndOpen(brokers string, p client.Properties) bool {
	addresses, err := bootstrap.Parse(brokers)
	if err != nil {
		return false
	}
	for name := range p {
		if name != "bootstrap.servers" && name != "client.id" && name != "security.protocol" {
			return false
		}
	}
	return addresses[0].Host == "localhost" || net.ParseIP(addresses[0].Host).IsLoopback()
}
