// SPDX-License-Identifier: Apache-2.0

package controllerapi

import (
	"strconv"
	"strings"
	"time"

	"gregor/internal/broker/meta"
)

// sessionPrefix begins the name of a feature by which a controller registers its session timeout in
// milliseconds. Tools often cannot reach a node that is only a controller, and a feature is the only
// part of a registration that is stored whatever its name. It is never finalized.
const sessionPrefix = "gregor.session.ms."

func sessionFeature(session time.Duration) meta.FeatureRange {
	return meta.FeatureRange{Name: sessionPrefix + strconv.FormatInt(session.Milliseconds(), 10)}
}

// RegisteredSessions returns broker.session.timeout.ms by voter. It leaves out the voters that have
// not registered one.
func RegisteredSessions(img *meta.Image, voters []int32) map[int32]time.Duration {
	sessions := map[int32]time.Duration{}
	for _, id := range voters {
		c := img.Controller(id)
		if c == nil {
			continue
		}
		for _, f := range c.Features {
			text, isSession := strings.CutPrefix(f.Name, sessionPrefix)
			if ms, err := strconv.ParseInt(text, 10, 64); isSession && err == nil {
				sessions[id] = time.Duration(ms) * time.Millisecond
			}
		}
	}
	return sessions
}
