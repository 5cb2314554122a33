// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"errors"
	"sync"
	"time"

	"gregor/bench/kafka/delay"
	"gregor/bench/kafka/report"
	"gregor/bench/raw"
	"gregor/internal/testing/freeport"
)

var (
	betweenZones = delay.Link{RoundTrip: time.Millisecond}
	toFarClient  = delay.Link{RoundTrip: 40 * time.Millisecond}
	toSlowClient = delay.Link{RoundTrip: 40 * time.Millisecond, BytesPerSecond: 250_000}
)

// zonesListener is the one for replication, if the nodes are in zones.
const zonesListener = "ZONES"

// listener is one of a node's. Others reach it at the advertised address, which is a proxy's if they have a delay.
type listener struct {
	name, protocol   string
	addr, advertised string
}

func startProxy(target string, link delay.Link) (*delay.Proxy, error) {
	addr, err := freeport.Addr()
	if err != nil {
		return nil, err
	}
	return delay.Start(addr, target, link)
}

// listen gives a node its listeners. A cluster has only those that its plan needs.
func (c *cluster) listen(n *node, of side, p plan) error {
	var betweenNodes delay.Link
	if p.zones {
		betweenNodes = betweenZones
	}

	for _, wanted := range []struct {
		name, protocol string
		link           delay.Link
		needed         bool
		advertised     *string
	}{
		{"PLAINTEXT", "PLAINTEXT", delay.Link{}, true, &n.addr},
		{"CONTROLLER", "PLAINTEXT", betweenNodes, true, &n.quorum},
		{"SSL", "SSL", delay.Link{}, !of.withoutTLS, &n.tls},
		{zonesListener, "PLAINTEXT", betweenNodes, p.zones, new(string)},
		{"FAR", "PLAINTEXT", toFarClient, p.hasFarClients() && !of.withoutTLS, &n.far},
	} {
		if !wanted.needed {
			continue
		}
		addr, err := freeport.Addr()
		if err != nil {
			return err
		}

		l := listener{name: wanted.name, protocol: wanted.protocol, addr: addr, advertised: addr}
		if wanted.link != (delay.Link{}) {
			proxy, err := startProxy(addr, wanted.link)
			if err != nil {
				return err
			}
			c.proxies = append(c.proxies, proxy)
			l.advertised = proxy.Addr()
		}
		*wanted.advertised = l.advertised
		n.listeners = append(n.listeners, l)
	}
	return nil
}

// slowClients has each client send one request of 1 MB, which takes four seconds on its link. They begin within a second.
func slowClients(ctx context.Context, t *trial, _ time.Duration) (outcome, error) {
	const clients, recordsPerRequest = 200, 1000
	leaders, err := t.topic.leaders(ctx)
	if err != nil {
		return outcome{}, err
	}

	batch := raw.Batch(recordsPerRequest, encodedRecordSize)
	addrs, requests := make([]string, t.row.partitions), make([][]byte, t.row.partitions)
	for leader, partitions := range leaders {
		proxy, err := startProxy(leader, toSlowClient)
		if err != nil {
			return outcome{}, err
		}
		defer proxy.Close()
		for _, p := range partitions {
			addrs[p], requests[p] = proxy.Addr(), raw.Produce(t.topic.name, []int32{p}, batch, -1)
		}
	}

	var sending sync.WaitGroup
	latencies, errs := make([]time.Duration, clients), make([]error, clients)
	start := time.Now()
	for i := range clients {
		sending.Go(func() {
			time.Sleep(time.Duration(i) * time.Second / clients)
			p, began := i%len(addrs), time.Now()
			_, errs[i] = repeat(ctx, addrs[p], requests[p], func(sent int) bool { return sent == 0 })
			latencies[i] = time.Since(began)
		})
	}
	sending.Wait()

	load := report.Load{
		Records: clients * recordsPerRequest, RecordSize: encodedRecordSize,
		Seconds: time.Since(start).Seconds(), Latency: percentiles(latencies),
	}
	return outcome{Load: load, appended: load.Records}, errors.Join(errs...)
}
