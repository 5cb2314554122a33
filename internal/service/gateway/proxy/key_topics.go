// SPDX-License-Identifier: Apache-2.0

package proxy

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/client/bounded"
	"gregor/internal/client/bykey"
	"gregor/internal/client/fetch"
)

const (
	maxKeyTopics = 256
	keyTimeout   = 20 * time.Second
)

// keyTopics are the topics that a session reads by key or appends to. They share a client of their own, because a condition
// needs acks=all whatever producer.acks says.
type keyTopics struct {
	options func() ([]kgo.Opt, error)

	mu     sync.Mutex  // It guards what follows.
	client *kgo.Client // It is nil before the first use.
	open   map[string]*bykey.Topic
}

// use calls do a second time if the topic has been recreated. The first call has then written nothing.
func (k *keyTopics) use(ctx context.Context, name string, do func(*bykey.Topic) error) error {
	client, topic, err := k.find(name)
	if err != nil {
		return err
	}
	if topic != nil {
		err := do(topic)
		if !errors.Is(err, fetch.ErrRecreated) {
			return err
		}
	}

	if topic, err = bykey.Open(ctx, client, name, keyTimeout); err != nil {
		return err
	}
	k.keep(name, topic)
	return do(topic)
}

func (k *keyTopics) find(name string) (*kgo.Client, *bykey.Topic, error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.client != nil {
		return k.client, k.open[name], nil
	}

	options, err := k.options()
	if err != nil {
		return nil, nil, err
	}
	own := []kgo.Opt{kgo.RequiredAcks(kgo.AllISRAcks()), kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.DisableClientMetrics()}
	k.client, err = bounded.NewClient(slices.Concat(options, own)...)
	return k.client, nil, err
}

func (k *keyTopics) keep(name string, topic *bykey.Topic) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.open == nil || len(k.open) >= maxKeyTopics {
		k.open = map[string]*bykey.Topic{}
	}
	k.open[name] = topic
}

func (k *keyTopics) close() {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.client != nil {
		k.client.Close()
	}
}
