// SPDX-License-Identifier: Apache-2.0

package api

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/protocol/extension"
	"gregor/internal/protocol/fields"
	"gregor/internal/protocol/wire"
)

// ApiVersions, key 18, versions 0-5
//
// Behaviours:
//   - The response has the API keys that the listener serves to clients, and the features.
//   - A version that is not served gets a response in version 0 with UNSUPPORTED_VERSION and only
//     the versions of ApiVersions (KIP-511).
//   - The response header is never flexible, because the client does not know the version of the
//     response yet.
//   - Supported features with minimum version 0 are returned from version 4 on (KAFKA-17492).
//     Finalized features at level 0 are not returned.
//   - A client that reconnects tells which cluster and broker it expects (KIP-1242). If this is
//     another one, the response is REBOOTSTRAP_REQUIRED, and the client begins with its bootstrap
//     servers again.
//
// Versions:
//
//	1  throttle time
//	2  clients throttle themselves (KIP-219)
//	3  flexible; software name and version (KIP-511); features (KIP-584)
//	4  features with lowest level 0
//	5  cluster id and node id (KIP-1242)

// Features has the features that ApiVersions returns.
type Features interface {
	Supported() []Feature
	// Finalized returns the finalized features and their epoch, -1 if unknown.
	Finalized() ([]FeatureLevel, int64)
}

// Feature is a supported feature with its range of levels.
type Feature struct {
	Name     string
	Min, Max int16
}

// FeatureLevel is a finalized feature.
type FeatureLevel struct {
	Name  string
	Level int16
}

const maxApiVersions = 5

func (a *API) versionRoutes() []Route {
	return []Route{{Key: kmsg.ApiVersions, Min: 0, Max: maxApiVersions, raw: a.apiVersions}}
}

func (a *API) apiVersions(_ context.Context, c *Call, body []byte) (wire.Reply, wire.Pending) {
	resp := kmsg.NewPtrApiVersionsResponse()
	if c.Version < 0 || c.Version > maxApiVersions {
		resp.ErrorCode = kerr.UnsupportedVersion.Code
		resp.ApiKeys = []kmsg.ApiVersionsResponseApiKey{{ApiKey: int16(kmsg.ApiVersions), MaxVersion: maxApiVersions}}
		c.Version = 0
		return a.encode(c, resp), nil
	}

	if c.Version >= 3 {
		// kmsg would allocate memory for unknown tagged fields.
		q := newBodyReader(body, true)
		name, version := q.requiredString(), q.requiredString()
		var cluster []byte
		node := int32(-1)
		if c.Version >= 5 {
			cluster, node = q.nullableString(), q.Int32()
		}
		wantsTime := false
		q.tags(func(tag int, _ *fields.Reader) { wantsTime = wantsTime || tag == extension.TagClock })
		if q.Bad {
			return wire.Reply{None: true, Close: true, Why: "ApiVersions: " + errMalformed.Error()}, nil
		}

		if !softwareName(name) || !softwareName(version) || (cluster == nil) != (node == -1) {
			resp.ErrorCode = kerr.InvalidRequest.Code
			return a.encode(c, resp), nil
		}
		if cluster != nil && !a.isExpected(c, string(cluster), node) {
			resp.ErrorCode = kerr.RebootstrapRequired.Code
			return a.encode(c, resp), nil
		}

		if wantsTime && a.cfg.Clock != nil && c.ListenerKinds&ControllerListener != 0 {
			resp.UnknownTags.Set(extension.TagClock, a.cfg.Clock())
		}
		if c.Conn != nil {
			c.Conn.SetSoftware(wire.Software{Name: string(name), Version: string(version)})
		}
	}

	for key, r := range a.routes {
		if r == nil || r.access.Listeners&c.ListenerKinds == 0 || r.access.Listeners&ClientListener == 0 {
			// not served on this listener, or not for clients
			continue
		}
		if r.Offered != nil && !r.Offered() {
			continue
		}
		resp.ApiKeys = append(resp.ApiKeys, kmsg.ApiVersionsResponseApiKey{
			ApiKey: int16(key), MinVersion: r.AdvertiseMin, MaxVersion: r.Max})
	}

	if a.cfg.Features != nil {
		for _, f := range a.cfg.Features.Supported() {
			if f.Min == 0 && c.Version < 4 {
				continue
			}
			s := kmsg.NewApiVersionsResponseSupportedFeature()
			s.Name, s.MinVersion, s.MaxVersion = f.Name, f.Min, f.Max
			resp.SupportedFeatures = append(resp.SupportedFeatures, s)
		}

		levels, epoch := a.cfg.Features.Finalized()
		resp.FinalizedFeaturesEpoch = epoch
		for _, l := range levels {
			if l.Level == 0 {
				continue
			}
			f := kmsg.NewApiVersionsResponseFinalizedFeature()
			f.Name, f.MinVersionLevel, f.MaxVersionLevel = l.Name, l.Level, l.Level
			resp.FinalizedFeatures = append(resp.FinalizedFeatures, f)
		}
	}

	return a.encode(c, resp), nil
}

// isExpected tells whether this broker is the one that a client wants to reach. Controllers do not
// check it, as in Kafka.
func (a *API) isExpected(c *Call, cluster string, node int32) bool {
	if a.cfg.Identity == nil || c.ListenerKinds&^ControllerListener == 0 {
		return true
	}
	ownCluster, ownNode := a.cfg.Identity()
	return cluster == ownCluster && node == ownNode
}

// maxSoftwareName bounds the length of the software name and version of a connection.
const maxSoftwareName = 256

// softwareName tells whether a software name or version is valid: letters and digits, and between
// them also dots and dashes.
//
// Differs from Kafka, which has no limit of the length.
func softwareName(s []byte) bool {
	if len(s) == 0 || len(s) > maxSoftwareName {
		return false
	}
	for i := 0; i < len(s); i++ {
		switch b := s[i]; {
		case 'a' <= b && b <= 'z', 'A' <= b && b <= 'Z', '0' <= b && b <= '9':
		case (b == '-' || b == '.') && i > 0 && i < len(s)-1:
		default:
			return false
		}
	}
	return true
}
