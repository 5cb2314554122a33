// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"crypto/tls"
	"net"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"
)

// tlsWatch is a hook that notes whether a client has connected with TLS.
type tlsWatch struct{ isUsed atomic.Bool }

// OnBrokerConnect implements kgo.HookBrokerConnect.
func (w *tlsWatch) OnBrokerConnect(_ kgo.BrokerMetadata, _ time.Duration, conn net.Conn, _ error) {
	if _, isTLS := conn.(*tls.Conn); isTLS {
		w.isUsed.Store(true)
	}
}

// logsIn tells whether a client identifies itself to the brokers, by SASL or by a certificate. The certificates of the application's
// own dialer cannot be seen, so its use of TLS counts as a login.
func logsIn(cl *kgo.Client, usesTLS bool) bool {
	if mechanisms, _ := cl.OptValue(kgo.SASL).([]sasl.Mechanism); len(mechanisms) > 0 {
		return true
	}
	if config, _ := cl.OptValue(kgo.DialTLSConfig).(*tls.Config); config != nil {
		return len(config.Certificates) > 0 || config.GetClientCertificate != nil
	}
	return usesTLS
}
