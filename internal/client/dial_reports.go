// SPDX-License-Identifier: Apache-2.0

package client

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// dialReports tells the user, now and then, that a broker cannot be
// reached: Kafka's tools retry for a minute, and silence helps nobody.
type dialReports struct {
	warnings io.Writer
	mu       sync.Mutex // guards last
	last     time.Time
}

func (d *dialReports) OnBrokerConnect(m kgo.BrokerMetadata, _ time.Duration, _ net.Conn, err error) {
	if err == nil || errors.Is(err, context.Canceled) || errors.Is(err, kgo.ErrClientClosed) {
		return
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if time.Since(d.last) < 5*time.Second {
		return
	}
	d.last = time.Now()
	if m.NodeID < 0 { // The user gave this address.
		fmt.Fprintf(d.warnings, "Cannot connect to %s:%d (%s); trying again.\n", m.Host, m.Port, err)
		return
	}
	fmt.Fprintf(d.warnings, "Cannot connect to %s:%d, which broker %d advertises (%s); trying again. Is its advertised.listeners right?\n", m.Host, m.Port, m.NodeID, err)
}
