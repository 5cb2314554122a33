// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/broker/meta"
	"gregor/internal/protocol/internaltopic"
)

// DiskNames says which names of directories a file system cannot keep apart or cannot have. The zero value accepts all.
//
// The controller knows only its own disks. If a broker has disks of another kind, the broker's storage refuses the log.
type DiskNames struct {
	IgnoresCase bool
	// IsReserved tells whether no directory can have a name. It may be nil.
	IsReserved func(directory string) bool
}

// check refuses a topic whose logs could not be created. earlier has the records of the same request.
//
// Differs from Kafka, which creates the topic and then damages another one, or loses the log directory.
func (d DiskNames) check(img *meta.Image, earlier []meta.Record, name string) error {
	if d.IsReserved != nil && d.IsReserved(name+"-0") {
		return fail(kerr.InvalidTopicException,
			"Topic '%s' cannot be stored, because the file system reserves the part before the first '.' for a device.", name)
	}
	if !d.IgnoresCase {
		return nil
	}

	// The internal topics are created when they are first needed, so their names must stay free.
	taken := []string{internaltopic.Metadata, internaltopic.Offsets, internaltopic.Transactions, internaltopic.ShareState}
	collides := func(other string) bool { return other != name && strings.EqualFold(other, name) }
	for t := range img.Topics() {
		if collides(t.Name) {
			taken = append(taken, t.Name)
		}
	}
	for _, r := range earlier {
		if t, ok := r.(meta.TopicRecord); ok && collides(t.Name) {
			taken = append(taken, t.Name)
		}
	}

	if i := slices.IndexFunc(taken, collides); i >= 0 {
		return fail(kerr.InvalidTopicException,
			"Topic '%s' collides with topic '%s', because the file system of the log directory ignores case.", name, taken[i])
	}
	return nil
}
