// SPDX-License-Identifier: Apache-2.0

package wire

import (
	"net"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/base/memory"
	"gregor/internal/testing/assert"
)

// processUsing returns a budget of 256 MiB, whose threshold is 160 MiB.
func processUsing(bytes int64) *memory.Budget {
	return memory.NewWithUsage(256<<20, func() int64 { return bytes })
}

// crowd starts clients that each take 20 s to send a request, and lets them take the memory that they can get.
func crowd(t *testing.T, l *pipes, clients, size int) *sync.WaitGroup {
	slow, request := new(sync.WaitGroup), requestOf(size)
	for range clients {
		slow.Go(func() { echoSlowly(t, l.dial(), request, time.Second) })
	}
	time.Sleep(5500 * time.Millisecond)
	return slow
}

// expectNoWait sends a request without a pause. The clock of the bubble only advances if the request waits.
func expectNoWait(t *testing.T, who string, c net.Conn, size int) {
	t.Helper()
	began := time.Now()
	echoSlowly(t, c, requestOf(size), 0)
	assert.Equal(t, "the wait of "+who, time.Since(began), 0)
}

func TestSlowSendersHoldUpNobodyWhileMemoryIsFree(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		process := processUsing(20 << 20)
		_, l := servePipes(t, Config{Handler: newEcho(), BufferBytes: 4 << 20, Borrows: true, Process: process})
		slow := crowd(t, l, 30, 900_000)
		expectNoWait(t, "a new client", l.dial(), 900_000)

		slow.Wait()
		synctest.Wait()
		assert.Equal(t, "waits", process.Waits(memory.Requests).Total, 0)
		assert.Equal(t, "borrowed at the end", process.Borrowed(memory.Requests), 0)
	})
}

func TestSlowSendersHoldUpNoPromptClientAndNoNodeInAFullProcess(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ clients, size int }{"large frames": {15, 900_000}, "small frames": {250, 60_000}} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				process, isNode := processUsing(160<<20), false
				_, l := servePipes(t, Config{
					Handler: newEcho(), BufferBytes: 16 << 20, Borrows: true, Process: process,
					IsFromNode: func(*Conn, int16, []byte) bool { return isNode },
				})
				prompt := l.dial()
				for range promptRequests {
					expectNoWait(t, "a client without others", prompt, 100)
				}

				slow := crowd(t, l, c.clients, c.size)
				if process.Waiting(memory.Requests) == 0 {
					t.Error("the budget counts no wait, want those of the slow clients")
				}
				expectNoWait(t, "a prompt client", prompt, 900_000)
				expectNoWait(t, "a small request of a new client", l.dial(), 1000)
				isNode = true
				expectNoWait(t, "the first request of a node", l.dial(), 900_000)
				slow.Wait()
			})
		})
	}
}

func TestPaceFollowsTheClient(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s, l := servePipes(t, Config{Handler: newEcho()})
		c := l.dial()
		expect := func(after string, want Pace) {
			t.Helper()
			synctest.Wait()
			s.mu.Lock()
			defer s.mu.Unlock()
			assert.Equal(t, "connections", len(s.conns), 1)
			for conn := range s.conns {
				assert.Equal(t, "the pace after "+after, conn.Pace(), want)
			}
		}

		for range promptRequests {
			expect("few requests", PaceNew)
			echoSlowly(t, c, requestOf(1000), 0)
		}
		expect("enough requests", PacePrompt)
		echoSlowly(t, c, requestOf(1000), slowExchange/10)
		expect("a slow request", PaceSlow)

		time.Sleep(slowFor + time.Second)
		echoSlowly(t, c, requestOf(1000), 0)
		expect("a long time without a slow request", PacePrompt)
		send(t, c, requestOf(1000))
		time.Sleep(2 * slowExchange)
		receive(t, c)
		expect("a response that was read late", PaceSlow)
	})
}

func TestSlowSenderHoldsLittleMoreThanItHasSent(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s, l := servePipes(t, Config{Handler: newEcho()})
		c, request, sent := l.dial(), requestOf(10<<20), 0
		for _, upTo := range []int{100 << 10, 500 << 10, 2 << 20} {
			send(t, c, request[sent:upTo])
			sent = upTo
			synctest.Wait()
			if held := s.BufferedBytes(); held > int64(4*sent) {
				t.Errorf("%d bytes are held for the %d that were sent, want at most four times as many", held, sent)
			}
		}
	})
}
