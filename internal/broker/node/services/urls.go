// SPDX-License-Identifier: Apache-2.0

package services

import (
	"context"
	"slices"
	"sync"

	"gregor/internal/broker/api"
	"gregor/internal/protocol/extension"
	"gregor/internal/protocol/wire"
	"gregor/internal/protocol/wire/peer"
)

// Advertise tells other nodes where a service of this one listens.
func (s *Services) Advertise(service, url string) { s.urls.Store(service, url) }

// Advertised returns the URLs of a service on the other brokers that answer before ctx ends.
func (s *Services) Advertised(ctx context.Context, service string) []string {
	brokers := slices.Collect(s.cfg.Image().Brokers())
	urls := make([]string, len(brokers))
	var asking sync.WaitGroup
	for i, b := range brokers {
		if b.Fenced || b.ID == s.cfg.Live.Broker().NodeID {
			continue
		}
		asking.Go(func() {
			if a, err := s.peers().To(b.ID).Do(ctx, peer.Request{
				Key: extension.KeyServiceURL, Flexible: true, Body: []byte(service),
			}); err == nil {
				urls[i] = string(a.Body)
			}
		})
	}
	asking.Wait()
	return slices.DeleteFunc(urls, func(url string) bool { return url == "" })
}

func (s *Services) serveURL(_ context.Context, _ *api.Call, service []byte) (wire.Reply, wire.Pending) {
	stored, _ := s.urls.Load(string(service))
	url, _ := stored.(string)
	return privateReply([]byte(url)), nil
}
