// SPDX-License-Identifier: Apache-2.0

package client

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/client/bootstrap"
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

	seeds, err := bootstrap.Seeds(p["bootstrap.servers"])
	if err != nil {
		return nil, err
	}
	p.CheckListenerNames(p["bootstrap.servers"], warnings)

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

// CheckListenerNames warns about an address such as SSL://host:9093 that promises more than security.protocol gives.
func (p Properties) CheckListenerNames(brokers string, warnings io.Writer) {
	protocol := strings.ToUpper(cmp.Or(p["security.protocol"], "PLAINTEXT"))
	addresses, _ := bootstrap.Parse(brokers) // Options reports an invalid list.
	for _, a := range addresses {
		name := strings.ToUpper(a.Listener)
		if slices.Contains([]string{"SSL", "SASL_SSL", "SASL_PLAINTEXT"}, name) && !strings.Contains(protocol, name) {
			fmt.Fprintf(warnings, "%s:// before an address has no effect. security.protocol decides, and is %s.\n", a.Listener, protocol)
			return
		}
	}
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
