// SPDX-License-Identifier: Apache-2.0

package metrics

import (
	"maps"
	"slices"
	"sync"
	"time"
)

const (
	loginPrefix      = "kafka_server_socket_server_metrics_"
	loginOK          = loginPrefix + "successful_authentication_"
	loginFailed      = loginPrefix + "failed_authentication_"
	loginAgainOK     = loginPrefix + "successful_reauthentication_"
	loginAgainFailed = loginPrefix + "failed_reauthentication_"
	loginNoRenewal   = loginPrefix + "successful_authentication_no_reauth_total"
	loginExpired     = loginPrefix + "expired_connections_killed_count"
	loginAgainMax    = loginPrefix + "reauthentication_latency_max"
	loginAgainAvg    = loginPrefix + "reauthentication_latency_avg"
)

// loginRows are the metrics of logins. A listener has them from its first login on.
var loginRows = func() []row {
	labels := []string{"listener", "networkProcessor"}
	const mbean = "kafka.server:type=socket-server-metrics"
	var rows []row
	for _, r := range []struct{ name, what string }{
		{loginOK, "First authentications of connections that succeeded"}, {loginFailed, "First authentications of connections that failed"},
		{loginAgainOK, "Re-authentications of connections that succeeded"}, {loginAgainFailed, "Re-authentications of connections that failed"},
	} {
		rows = append(rows,
			row{name: r.name + "total", kind: counter, labels: labels, help: r.what + ".", bean: mbean},
			row{name: r.name + "rate", kind: gauge, labels: labels, help: r.what + ", a second.", bean: mbean},
		)
	}
	return append(rows, []row{
		{loginNoRenewal, counter, labels, "First authentications of clients that cannot re-authenticate on the same connection.", mbean},
		{loginExpired, counter, labels, "Connections closed because their client did not re-authenticate in time.", mbean},
		{loginAgainMax, gauge, labels, "Milliseconds of the longest re-authentication of the last 30 s.", mbean},
		{loginAgainAvg, gauge, labels, "Mean milliseconds of the re-authentications of the last 30 s.", mbean},
	}...)
}()

// logins counts the logins at the listeners.
type logins struct {
	mu sync.Mutex // guards the map and the counts; a leaf
	at map[string]*listenerLogins
}

type listenerLogins struct {
	ok, failed, againOK, againFailed counted
	noRenewal, expired               int64
	took                             Loads
}

// counted is a count with its rate.
type counted struct {
	n int64
	rate
}

func (l *logins) of(listener string) *listenerLogins {
	x := l.at[listener]
	if x == nil {
		if l.at == nil {
			l.at = map[string]*listenerLogins{}
		}
		x = &listenerLogins{}
		for _, c := range []*counted{&x.ok, &x.failed, &x.againOK, &x.againFailed} {
			c.at = time.Now()
		}
		l.at[listener] = x
	}
	return x
}

// Login counts a login. again: the connection had one before; renews: the client can log in again on
// it; err: it failed.
func (m *Metrics) Login(listener string, again, renews bool, took time.Duration, err error) {
	m.logins.mu.Lock()
	defer m.logins.mu.Unlock()
	l := m.logins.of(listener)
	switch {
	case again && err != nil:
		l.againFailed.n++
	case again:
		l.againOK.n++
		l.took.Loaded(time.Now(), took)
	case err != nil:
		l.failed.n++
	default:
		l.ok.n++
		if !renews {
			l.noRenewal++
		}
	}
}

// SessionExpired counts a connection that was closed because its client did not log in again.
func (m *Metrics) SessionExpired(listener string) {
	m.logins.mu.Lock()
	defer m.logins.mu.Unlock()
	m.logins.of(listener).expired++
}

func (c *collection) logins() {
	l := &c.m.logins
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, listener := range slices.Sorted(maps.Keys(l.at)) {
		x := l.at[listener]
		labels := []string{"listener", listener, "networkProcessor", "0"}
		for _, s := range []struct {
			name string
			c    *counted
		}{{loginOK, &x.ok}, {loginFailed, &x.failed}, {loginAgainOK, &x.againOK}, {loginAgainFailed, &x.againFailed}} {
			c.send(s.name+"total", float64(s.c.n), labels...)
			c.send(s.name+"rate", s.c.read(c.now, s.c.n), labels...)
		}
		c.send(loginNoRenewal, float64(x.noRenewal), labels...)
		c.send(loginExpired, float64(x.expired), labels...)
		longest, mean := x.took.Measure(c.now)
		c.send(loginAgainMax, longest, labels...)
		c.send(loginAgainAvg, mean, labels...)
	}
}
