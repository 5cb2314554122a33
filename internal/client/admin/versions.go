// SPDX-License-Identifier: Apache-2.0

package admin

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/client"
)

// Versions has the highest version of each request that a broker serves.
type Versions map[kmsg.Key]int16

// Has tells whether the broker serves a request in this version or a later one.
func (v Versions) Has(key kmsg.Key, version int16) bool {
	highest, ok := v[key]
	return ok && highest >= version
}

// ReadVersions asks one broker.
func ReadVersions(ctx context.Context, via kmsg.Requestor) (Versions, error) {
	req := kmsg.NewPtrApiVersionsRequest()
	req.ClientSoftwareName, req.ClientSoftwareVersion = "gregor", client.KafkaVersion
	resp, err := req.RequestWith(ctx, via)
	if err != nil {
		return nil, err
	}

	versions := Versions{}
	for _, k := range resp.ApiKeys {
		versions[kmsg.Key(k.ApiKey)] = k.MaxVersion
	}
	return versions, client.CodeError(resp.ErrorCode, nil)
}
