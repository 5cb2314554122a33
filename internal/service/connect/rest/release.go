// SPDX-License-Identifier: Apache-2.0

package rest

import (
	"context"
	"net/http"
	"strings"

	"gregor/internal/base/release"
	"gregor/internal/client/jsonapi"
)

// serverPrefix begins the header Server. The version that follows is Gregor's, unless a program has given its worker its own.
const serverPrefix = "Gregor/"

// releaseHeader always has the version of Gregor. Workers of 0.10 do not send it.
const releaseHeader = "Gregor-Release"

// Release asks a worker for its version of Gregor, and returns "" if it does not tell. The route /health needs no
// login, and refuses the method at once, whereas GET would wait for the end of a rebalance.
func (l LeaderClient) Release(ctx context.Context, url string) string {
	got, err := jsonapi.Send(ctx, l.HTTP, jsonapi.Request{
		Method: http.MethodOptions, URL: strings.TrimSuffix(url, "/") + "/health", Timeout: requestTimeout, MaxResponse: maxResponse,
	})
	if err != nil {
		return ""
	}
	if version := got.Header.Get(releaseHeader); version != "" {
		return version
	}

	// The other workers of a program with its own versions report such versions too, which say nothing about Gregor.
	version, found := strings.CutPrefix(got.Header.Get("Server"), serverPrefix)
	if !found || l.Version != release.Version {
		return ""
	}
	return version
}
