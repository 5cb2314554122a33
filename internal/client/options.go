// SPDX-License-Identifier: Apache-2.0

package client

import (
	"errors"
	"fmt"
	"io"
	"net"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/config"
)

// memberMetadataAge is the default of metadata.max.age.ms for the member of a group.
//
// Differs from Kafka, which has 5 minutes: in consumer and share groups franz-go 1.22 sends its heartbeats to a
// stopped coordinator until that broker is gone from its metadata, and the session would expire before.
const memberMetadataAge = 10 * time.Second

// Options translates what every Java client understands: where, as whom, how
// long. Properties that mean nothing to this client (class names, metrics
// reporters) are taken and have no effect, as an unknown property has in Java.
func (p Properties) Options(warnings io.Writer) ([]kgo.Opt, error) {
	if err := config.ResolveProviders(p); err != nil {
		return nil, err
	}
	p.checkNames(warnings)
	var seeds []string
	for _, s := range strings.Split(p["bootstrap.servers"], ",") {
		s = strings.TrimSpace(s)
		if s != "" {
			if _, _, err := net.SplitHostPort(s); err != nil {
				return nil, fmt.Errorf("Invalid url in bootstrap.servers: %s", s)
			}
			seeds = append(seeds, s)
		}
	}
	if len(seeds) == 0 {
		return nil, fmt.Errorf("No resolvable bootstrap urls given in bootstrap.servers")
	}
	apiTimeout, age := time.Minute, 5*time.Minute
	if p["group.id"] != "" {
		age = memberMetadataAge
	}
	if err := p.apply([]setting{
		{"default.api.timeout.ms", 0, anyInt, func(v int64) { apiTimeout = millisBetween(v, time.Millisecond, anyInt*time.Millisecond) }},
		{"metadata.max.age.ms", 0, anyLng, func(v int64) { age = millisBetween(v, ageLeast, ageMost) }},
	}); err != nil {
		return nil, err
	}
	opts := []kgo.Opt{
		kgo.SeedBrokers(seeds...),
		kgo.SoftwareNameAndVersion("gregor", KafkaVersion),
		kgo.RetryTimeout(apiTimeout),
		kgo.RequestRetries(1 << 20), // RetryTimeout and the context limit them.
		kgo.RetryBackoffFn(func(int) time.Duration { return 200 * time.Millisecond }),
		kgo.MetadataMaxAge(age),
		kgo.MetadataMinAge(min(100*time.Millisecond, age)),
		kgo.BrokerMaxReadBytes(readMost), // Java has no such limit
		kgo.WithHooks(&dialReports{warnings: warnings}),
	}
	if id := p["client.id"]; id != "" {
		if len(id) > idMost {
			id = id[:idMost]
			fmt.Fprintf(warnings, "client.id has more than %d bytes, of which the first are sent\n", idMost)
		}
		opts = append(opts, kgo.ClientID(id))
	}
	security, err := p.SecurityOptions(Dialers{})
	if err != nil {
		return nil, err
	}
	return append(opts, security...), nil
}

// Admin connects for a tool that asks and changes metadata.
func (p Properties) Admin(warnings io.Writer) (*kadm.Client, *kgo.Client, error) {
	if err := p.checkAdminTimeouts(); err != nil {
		return nil, nil, err
	}
	opts, err := p.Options(warnings)
	if err != nil {
		return nil, nil, err
	}
	cl, err := kgo.NewClient(opts...)
	if err != nil {
		return nil, nil, err
	}
	adm := kadm.NewClient(cl)
	adm.SetTimeoutMillis(30_000)
	return adm, cl, nil
}

// checkAdminTimeouts refuses a default.api.timeout.ms that leaves no time for one
// request, as Java's admin client does. Where it is not set, it is at least
// request.timeout.ms.
func (p Properties) checkAdminTimeouts() error {
	request, err := p.Integer("request.timeout.ms", 30_000)
	if err != nil {
		return err
	}
	const name = "default.api.timeout.ms"
	whole, err := p.Integer(name, 60_000)
	if err != nil || whole >= request {
		return err
	}
	if _, given := p[name]; given {
		return errors.New("The specified value of default.api.timeout.ms must be no smaller than the value of request.timeout.ms.")
	}
	p[name] = strconv.FormatInt(request, 10)
	return nil
}

// KafkaVersion is the release of Kafka whose clients and tools these behave
// like; brokers are told it.
const KafkaVersion = "4.4.0"
