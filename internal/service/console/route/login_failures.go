// SPDX-License-Identifier: Apache-2.0

package route

import (
	"cmp"
	"fmt"
	"maps"
	"sync"
	"time"

	"gregor/internal/base/wait"
)

const (
	freeFailuresOfUser = 5
	freeFailuresOfHost = 20 // many users may share the address of a proxy
	failuresForgotten  = 15 * time.Minute
	maxFailureKeys     = 10_000
)

var loginBackoff = wait.Backoff{First: time.Second, Longest: time.Minute}

// loginFailures doubles the wait after each failed login of a user or an address. The zero value is empty.
type loginFailures struct {
	mu sync.Mutex // guards of
	of map[failureKey]failedLogins
}

type failureKey struct {
	name string
	free int
}

type failedLogins struct {
	count int
	last  time.Time
}

func failureKeys(user, host string) [2]failureKey {
	return [2]failureKey{{fmt.Sprintf("%.100s", cmp.Or(user, host)), freeFailuresOfUser}, {host, freeFailuresOfHost}}
}

// attempt returns how long the login must wait. If it need not, it counts as failed until succeeded is called,
// so that parallel attempts gain nothing.
func (l *loginFailures) attempt(user, host string, now time.Time) (delay time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	keys := failureKeys(user, host)
	for _, key := range keys {
		if f := l.of[key]; f.count >= key.free {
			allowedAt := f.last.Add(loginBackoff.Delay(f.count - key.free + 1))
			delay = max(delay, allowedAt.Sub(now))
		}
	}
	if delay > 0 {
		return delay
	}
	maps.DeleteFunc(l.of, func(_ failureKey, f failedLogins) bool {
		return now.Sub(f.last) > failuresForgotten || len(l.of) > maxFailureKeys
	})
	if l.of == nil {
		l.of = map[failureKey]failedLogins{}
	}
	for _, key := range keys {
		l.of[key] = failedLogins{l.of[key].count + 1, now}
	}
	return 0
}

func (l *loginFailures) succeeded(user, host string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	keys := failureKeys(user, host)
	delete(l.of, keys[0])
	f := l.of[keys[1]]
	l.of[keys[1]] = failedLogins{max(f.count-1, 0), f.last}
}
