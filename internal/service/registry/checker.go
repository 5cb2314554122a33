// SPDX-License-Identifier: Apache-2.0

package registry

import (
	"cmp"
	"net"
	"sync"

	"gregor/internal/config"
	"gregor/internal/protocol/batch"
	"gregor/internal/service"
	"gregor/internal/service/registry/check"
	"gregor/internal/service/registry/store"
)

// Checker implements services.SchemaChecker. It reads the schemas topic itself, so
// the registry may run anywhere. It starts with the first batch to check.
//
// Concurrency: safe; opening guards reader and err.
type Checker struct {
	env     func() *service.Env
	opening sync.Once
	reader  *store.Reader
	err     error
}

// NewChecker returns a checker. env is called when the node is running.
func NewChecker(env func() *service.Env) *Checker { return &Checker{env: env} }

// Check checks all records of a batch.
func (c *Checker) Check(topic string, checks config.SchemaChecks, v batch.View) error {
	c.opening.Do(c.open)
	if c.err != nil {
		return check.Unavailable(c.err)
	}
	return check.Batch(c.reader, topic, checks, v)
}

func (c *Checker) open() {
	env := c.env()
	topic := store.Config{Topic: cmp.Or(env.Settings.Text(topicSetting), store.DefaultTopic), Log: env.Log, LacksTopic: env.LacksTopic}
	topic.Client, c.err = env.ClientOptions(env.Self())
	if c.err == nil {
		c.reader, c.err = store.NewReader(topic)
	}
}

// Close stops reading the topic.
func (c *Checker) Close() {
	c.opening.Do(func() { c.err = net.ErrClosed })
	if c.reader != nil {
		c.reader.Close()
	}
}
