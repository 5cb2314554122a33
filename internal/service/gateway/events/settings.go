// SPDX-License-Identifier: Apache-2.0

package events

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"gregor/internal/service"
	"gregor/internal/service/gateway/producer"
	"gregor/internal/service/httpd"
)

// Prefix begins all settings of the collector.
const Prefix = "gregor.events."

type settings struct {
	topics, subjects        map[string]string // by type of event
	metricsTopic, logsTopic string
	key, ip, token          string
	divertInvalid, honorGPC bool
	origins                 httpd.Origins
	proxies                 []netip.Prefix
	producer                producer.Config

	maxBytes, maxPushBytes, maxEvents, bufferBytes, rate, burst int
}

func readSettings(env *service.Env) (settings, error) {
	r := settingsReader{all: env.Settings}
	s := settings{
		topics: r.pairs("topics"), subjects: r.pairs("schemas"), metricsTopic: r.text("metrics.topic"), logsTopic: r.text("logs.topic"),
		key: r.text("key"), token: r.text("push.token"), ip: r.choice("ip", "truncated", "full", "none"), proxies: r.networks("proxies"),
		divertInvalid: r.choice("invalid", "refuse", "divert") == "divert", honorGPC: r.choice("gpc", "ignore", "drop") == "drop",
		maxBytes: r.number("max.bytes", 64<<10, 1), maxPushBytes: r.number("push.max.bytes", 1<<20, 1), maxEvents: r.number("max.events", 500, 1),
		bufferBytes: r.number("buffer.bytes", 64<<20, 64<<10), rate: r.number("requests.per.second", 50, 0), burst: r.number("requests.burst", 200, 1),
	}
	var badOrigins, badProducer error
	s.origins, badOrigins = httpd.ParseOrigins(env.Settings, r.name("origins"))
	s.producer, badProducer = producer.ParseConfig(env.Settings.Below(Prefix))
	env.WarnUnknown(append(r.known, Prefix+"listener", Prefix+"max.connections"), func(name string) bool {
		name = strings.TrimPrefix(name, Prefix)
		return strings.HasPrefix(name, "ssl.") || slices.Contains(producer.Settings, name) || producer.IsRegistrySetting(name)
	})
	return s, errors.Join(append(r.errs, badOrigins, badProducer, s.check())...)
}

func (s *settings) check() error {
	if len(s.topics) == 0 && s.metricsTopic == "" && s.logsTopic == "" {
		return fmt.Errorf("there is nothing to collect: set %stopics=pageview:web.pageviews, %[1]smetrics.topic or %[1]slogs.topic", Prefix)
	}
	names := []string{s.metricsTopic, s.logsTopic}
	for kind, topic := range s.topics {
		names = append(names, kind, topic)
	}
	for _, name := range names {
		if len(name) > 240 || strings.Trim(name, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-") != "" {
			return fmt.Errorf("%q cannot be a type of event or a topic: use at most 240 letters, digits, '.', '_' and '-'", name)
		}
	}
	for kind := range s.subjects {
		if s.topics[kind] == "" {
			return fmt.Errorf("%sschemas names the type %q, which is not in %[1]stopics", Prefix, kind)
		}
	}
	return nil
}

// settingsReader collects errors, and the names that it was asked for.
type settingsReader struct {
	all   service.Settings
	known []string
	errs  []error
}

func (r *settingsReader) name(short string) string {
	r.known = append(r.known, Prefix+short)
	return Prefix + short
}

func (r *settingsReader) text(name string) string { return r.all.Text(r.name(name)) }

func (r *settingsReader) number(name string, byDefault, least int) int {
	n, err := r.all.Int(r.name(name), byDefault, least)
	r.errs = append(r.errs, err)
	return n
}

func (r *settingsReader) choice(name string, choices ...string) string {
	choice, err := r.all.Choice(r.name(name), choices...)
	r.errs = append(r.errs, err)
	return choice
}

// pairs reads TYPE:VALUE,...; a type alone is its own value.
func (r *settingsReader) pairs(name string) map[string]string {
	pairs := map[string]string{}
	for _, item := range r.all.List(r.name(name)) {
		kind, value, both := strings.Cut(item, ":")
		kind, value = strings.TrimSpace(kind), strings.TrimSpace(value)
		if !both {
			value = kind
		}
		if kind == "" || value == "" || pairs[kind] != "" {
			r.errs = append(r.errs, fmt.Errorf("%s: %q is not TYPE:NAME, or repeats a type", Prefix+name, item))
		}
		pairs[kind] = value
	}
	return pairs
}

func (r *settingsReader) networks(name string) (networks []netip.Prefix) {
	for _, item := range r.all.List(r.name(name)) {
		if address, err := netip.ParseAddr(item); err == nil {
			item = fmt.Sprint(address, "/", address.BitLen())
		}
		network, err := netip.ParsePrefix(item)
		if err != nil {
			r.errs = append(r.errs, fmt.Errorf("%s: %q is not an address or a range such as 10.0.0.0/8", Prefix+name, item))
		}
		networks = append(networks, network)
	}
	return networks
}
