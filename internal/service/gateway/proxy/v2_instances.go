// SPDX-License-Identifier: Apache-2.0

package proxy

import (
	"cmp"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"sync"
	"time"
	"uuid"

	"gregor/internal/config"
	"gregor/internal/service"
)

// instanceKey has the principal, so that nobody finds another's consumer.
type instanceKey struct{ principal, group, name string }

func (k instanceKey) path() string {
	return "/consumers/" + url.PathEscape(k.group) + "/instances/" + url.PathEscape(k.name)
}

func (c *call) instanceKey() instanceKey {
	return instanceKey{c.identity.Principal, c.path("group"), c.path("instance")}
}

// instance is a consumer that lives between requests.
//
// Concurrency: one request at a time holds turn.
type instance struct {
	turn sync.Mutex
	consumer
	format     format
	pollMillis int
	lastUsed   time.Time
	closed     bool
}

// instances are those of this gateway.
//
// Concurrency: guarded by mu.
type instances struct {
	limit   int
	timeout time.Duration

	mu  sync.Mutex
	all map[instanceKey]*instance
}

var (
	errNoInstance     = errorf(codeNoInstance, "Consumer instance not found.")
	errInstanceExists = errorf(codeInstanceExists, "The group has a consumer instance of this name already.")
)

func (s *instances) add(key instanceKey, i *instance) error {
	if err := admitReader(); err != nil {
		return err
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.all[key] != nil:
		return errInstanceExists
	case len(s.all) >= s.limit:
		return errorf(http.StatusTooManyRequests, "There are %d consumer instances already (gregor.gateway.max.consumers).", s.limit)
	}
	s.all[key] = i
	return nil
}

func (s *instances) get(key instanceKey) *instance {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.all[key]
}

// close needs the turn of i. It commits nothing.
func (s *instances) close(key instanceKey, i *instance) {
	s.mu.Lock()
	delete(s.all, key)
	s.mu.Unlock()
	i.closed = true
	i.identity.Close(i.disconnect)
}

func (s *instances) closeIdle(idle time.Duration) {
	var closing sync.WaitGroup
	defer closing.Wait()
	s.mu.Lock()
	defer s.mu.Unlock()
	for key, i := range s.all {
		switch {
		case !i.turn.TryLock():
		case time.Since(i.lastUsed) < idle:
			i.turn.Unlock()
		default:
			closing.Go(func() {
				defer i.turn.Unlock()
				s.close(key, i)
			})
		}
	}
}

// instanceProperties are the members of the request that creates an instance, besides its name.
var instanceProperties = slices.Concat(consumerProperties, service.Properties{
	{Name: "format", Type: config.String, Default: string(formatBinary)},
	{Name: "consumer.request.timeout.ms", Type: config.Int, Valid: config.AtLeast(0)},
})

func createInstance(c *call) (any, error) {
	var given object
	if err := c.read(&given); err != nil {
		return nil, err
	}
	settings := c.env.Settings.Below("consumer.")
	for name, value := range given {
		// Java's consumer has this name, and so have examples in Confluent's documentation.
		if name == "enable.auto.commit" {
			name = "auto.commit.enable"
		}
		isKnown := name == "name" || name == "id" || instanceProperties.Has(name)
		if (!isKnown && isMisnamedProperty(name)) || (name == "group.id" && value != nil && value != c.path("group")) {
			return nil, errorf(codeConsumerConfig, "Invalid consumer configuration: %.100q is not known.", name)
		}
		if isKnown && value != nil {
			settings[name] = fmt.Sprint(value)
		}
	}
	key := c.instanceKey()
	key.name = cmp.Or(settings.Text("name"), settings.Text("id"))
	if key.name == "" {
		key.name = "rest-consumer-" + uuid.New().String()
	} else if c.peers.search(c.ctx, key) != nil {
		return nil, errInstanceExists
	}
	i, err := c.newInstance(key, settings)
	if err != nil {
		return nil, errorf(codeConsumerConfig, "Invalid consumer configuration: %v", err)
	}
	if err := c.instances.add(key, i); err != nil {
		i.identity.Close(i.disconnect)
		return nil, err
	}
	return object{"instance_id": key.name, "base_uri": c.baseURL() + key.path()}, nil
}

func (c *call) newInstance(key instanceKey, settings service.Settings) (*instance, error) {
	if len(key.name) > 255 || key.name == "." || key.name == ".." {
		return nil, fmt.Errorf("the name %.20q does not fit in a URL", key.name)
	}
	v, err := instanceProperties.Read(settings)
	if err != nil {
		return nil, err
	}
	f, err := parseFormat(v.Text("format"))
	if err != nil {
		return nil, err
	}
	if f.hasSchema() && c.registry == nil {
		return nil, errNoRegistry
	}
	i := &instance{
		consumer: consumer{
			consumerConfig: newConsumerConfig(v), group: key.group, name: key.name, identity: c.env.NewRenewable(c.identity),
			positions: offsets{}, revoked: offsets{}, stored: offsets{}, topicIDs: map[string][16]byte{},
		},
		format: f, pollMillis: c.pollMillis, lastUsed: time.Now(),
	}
	if v.Text("consumer.request.timeout.ms") != "" {
		i.pollMillis = v.Int("consumer.request.timeout.ms")
	}
	return i, nil
}

// probeInstance tells another gateway whether an instance is here.
func probeInstance(c *call) (any, error) {
	if c.instances.get(c.instanceKey()) == nil {
		return nil, errNoInstance
	}
	return nil, nil
}

// onInstance runs a route in the turn of its instance, or forwards it to the gateway that has the instance.
func onInstance(serve func(*call, *instance) (any, error)) route {
	return func(c *call) (any, error) {
		i := c.instances.get(c.instanceKey())
		if i == nil {
			return written{}, c.peers.forward(c)
		}
		i.turn.Lock()
		defer i.turn.Unlock()
		if i.closed {
			return nil, errNoInstance
		}
		defer func() { i.lastUsed = time.Now() }()
		i.identity.Renew(c.identity)
		return serve(c, i)
	}
}

func deleteInstance(c *call, i *instance) (any, error) {
	i.commitAutomatically()
	c.instances.close(c.instanceKey(), i)
	return nil, nil
}
