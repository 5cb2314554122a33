// SPDX-License-Identifier: Apache-2.0

package testbroker

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/base/plural"
)

// keptNames limits the clients and the parts of a Requests.
const keptNames = 20

// Requests sums up some requests. Its lists only grow, so a copy stays valid.
type Requests struct {
	Count int
	// Clients has the first client ids, and Parts the first groups, topics and partitions, each of them once.
	Clients []string
	Parts   []Part
	// HasMore tells that a list lacks names.
	HasMore bool
}

func (r *Requests) include(clientID string, parts []Part) {
	r.HasMore = !addOnce(&r.Clients, clientID) || r.HasMore
	for _, p := range parts {
		if p.Topic != "" || p.Group != "" {
			r.HasMore = !addOnce(&r.Parts, p) || r.HasMore
		}
	}
}

// addOnce returns false if the list has no room.
func addOnce[T comparable](list *[]T, element T) bool {
	if slices.Contains(*list, element) {
		return true
	}
	if len(*list) == keptNames {
		return false
	}
	*list = append(*list, element)
	return true
}

// details returns words such as ` of client "billing" for orders-0, orders-1`.
func (r Requests) details() (text string) {
	var clients, parts []string
	for _, id := range r.Clients {
		clients = append(clients, fmt.Sprintf("client %q", id))
	}
	for _, p := range r.Parts {
		addOnce(&parts, p.String())
	}

	if len(clients) > 0 {
		text = " of " + strings.Join(clients, ", ")
	}
	if len(parts) > 0 {
		text += " for " + strings.Join(parts, ", ")
	}
	if r.HasMore {
		text += " and more"
	}
	return text
}

// noteRequest counts a request that faults can hit, and tells whether its type has a fault.
func (fs *Faults) noteRequest(key kmsg.Key, clientID string) bool {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	sent := fs.sentLocked(key)
	sent.Count++
	sent.include(clientID, nil)
	return fs.hasLocked(key)
}

func (fs *Faults) has(key kmsg.Key) bool {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	return fs.hasLocked(key)
}

func (fs *Faults) hasLocked(key kmsg.Key) bool {
	return slices.ContainsFunc(fs.active, func(f *Injected) bool { return f.isFor(key) })
}

func (fs *Faults) sentLocked(key kmsg.Key) *Requests {
	if fs.sent == nil {
		fs.sent = map[kmsg.Key]*Requests{}
	}
	if fs.sent[key] == nil {
		fs.sent[key] = new(Requests)
	}
	return fs.sent[key]
}

// UnusedFaultError is the error of a test with a fault that has hit no request. Such a test has not tested what it claims.
type UnusedFaultError struct {
	faults []Fault
	sent   map[kmsg.Key]*Requests
}

func (e *UnusedFaultError) Error() string {
	var lines []string
	for _, f := range e.faults {
		lines = append(lines, "a fault has hit no request: "+f.String())
	}

	if len(e.sent) == 0 {
		lines = append(lines, "The application has sent no request.")
	} else {
		lines = append(lines, "The application has sent:")
	}
	for _, key := range slices.Sorted(maps.Keys(e.sent)) {
		if key.Request() != nil { // The others are our own requests between nodes.
			sent := e.sent[key]
			line := fmt.Sprintf("  %s: %s%s", key.Name(), plural.Count(sent.Count, "request"), sent.details())
			lines = append(lines, strings.Map(printable, line))
		}
	}
	const advice = "Inject a fault before the application sends its request, and wait for it. Clear the faults if one need not hit."
	return strings.Join(append(lines, advice), "\n")
}
