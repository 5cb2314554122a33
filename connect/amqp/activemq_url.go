// SPDX-License-Identifier: Apache-2.0

package amqp

import (
	"cmp"
	"context"
	"errors"
	"net"
	"net/url"
	"strings"
	"time"

	"gregor/connect"
	"gregor/connect/amqp/internal/link"
	"gregor/connect/internal/remote"
)

const jmsConnectTimeout = 30 * time.Second

type brokerURL struct {
	host, port string
	stomp, tls bool
}

// parseBrokerURLs reads a URL or a failover list. Options are those of Java's client, and are ignored.
func parseBrokerURLs(text string) ([]brokerURL, error) {
	text = strings.TrimPrefix(strings.TrimPrefix(text, "failover:"), "//")
	text, _, _ = strings.Cut(strings.TrimPrefix(text, "("), ")")
	schemes := map[string]brokerURL{
		"amqp": {port: "5672"}, "amqps": {port: "5671", tls: true}, "amqp+ssl": {port: "5671", tls: true},
		"tcp": {port: "61616"}, "ssl": {port: "61617", tls: true},
		"stomp": {port: "61613", stomp: true}, "stomp+ssl": {port: "61614", stomp: true, tls: true},
	}
	var urls []brokerURL
	for item := range strings.SplitSeq(text, ",") {
		u, err := url.Parse(strings.TrimSpace(item))
		if err != nil || u.Hostname() == "" || schemes[u.Scheme].port == "" {
			return nil, errors.New("must be SCHEME://HOST:PORT with amqp, amqps, stomp, stomp+ssl, tcp or ssl, or failover:(URL,URL)")
		}
		if u.User != nil {
			return nil, errors.New("must have no credentials; use activemq.username and activemq.password")
		}
		b := schemes[u.Scheme]
		b.host = u.Hostname()
		b.port = cmp.Or(u.Port(), b.port)
		urls = append(urls, b)
	}
	return urls, nil
}

type jmsServer struct {
	link.Server
	stomp bool
}

func jmsServers(ctx context.Context, c connect.Config, beforeRead func()) ([]jmsServer, error) {
	urls, err := parseBrokerURLs(c.String("activemq.url"))
	servers := make([]jmsServer, len(urls))
	for i, u := range urls {
		servers[i] = jmsServer{stomp: u.stomp, Server: link.Server{
			Address: net.JoinHostPort(u.host, u.port), User: c.String("activemq.username"), Password: c.String("activemq.password"),
			Timeout: jmsConnectTimeout, Access: connect.AccessFrom(ctx), BeforeRead: beforeRead,
		}}
		if u.tls && err == nil {
			servers[i].TLS, err = remote.TLS(servers[i].Access, c, "activemq.", u.host)
		}
	}
	return servers, err
}

// openFirst tries the servers in turn, each by its protocol.
func openFirst[T any](ctx context.Context, servers []jmsServer, d link.Destination,
	byAMQP, bySTOMP func(context.Context, link.Server, link.Destination) (T, error),
) (none T, failures error) {
	for _, s := range servers {
		open := byAMQP
		if s.stomp {
			open = bySTOMP
		}
		opened, err := open(ctx, s.Server, d)
		if err == nil {
			return opened, nil
		}
		failures = errors.Join(failures, err)
	}
	return none, failures
}
