// SPDX-License-Identifier: Apache-2.0

package membership

import (
	"context"
	"time"

	"gregor/internal/broker/meta"
	"gregor/internal/broker/meta/plan"
)

// A broker raises the generation of its log directories when it has registered, before it
// shuts down, and regularly while records arrive. A heartbeat reports a generation only when
// the directories have it durably. So a directory with a lower one than the controller's is
// a copy from before (replica/outdated.go).

const (
	// generationInterval bounds the age of a copy that is not recognised after a kill. Each
	// generation costs a sync in each directory and a metadata record.
	generationInterval = 10 * time.Second
	// lastGenerationWait bounds what a disk that hangs adds to a controlled shutdown.
	lastGenerationWait = time.Second
)

// Directories are the log directories of a broker; *replica.Table implements it.
type Directories interface {
	// Progress returns a number that changes when records are appended.
	Progress() int64
	// RaiseGeneration durably writes a generation to all online directories that is higher
	// than theirs and than the broker's, and returns it.
	RaiseGeneration(self *meta.Broker) (int64, error)
}

// raiseGenerations runs until ctx ends. It has a goroutine of its own, because heartbeats must
// not wait for a disk.
func (m *Membership) raiseGenerations(ctx context.Context, dirs Directories) {
	ticker := time.NewTicker(generationInterval)
	defer ticker.Stop()
	progress := dirs.Progress()
	raised := m.raiseGeneration(dirs)
	for {
		select {
		case <-ctx.Done():
			return
		case done := <-m.lastGeneration:
			m.raiseGeneration(dirs)
			close(done)
		case <-ticker.C:
			now := dirs.Progress()
			if m.hasPeers() && (now != progress || !raised) {
				progress = now
				raised = m.raiseGeneration(dirs)
			}
		}
	}
}

// hasPeers tells whether there is another broker, which could have newer replicas.
func (m *Membership) hasPeers() bool { return m.cfg.Image().BrokerCount() > 1 }

// raiseGeneration returns false if the generation could not be written.
func (m *Membership) raiseGeneration(dirs Directories) bool {
	self := m.cfg.Image().Broker(m.cfg.Settings().NodeID)
	if self == nil {
		return false
	}
	generation, err := dirs.RaiseGeneration(self)
	if err != nil {
		m.cfg.Logger.Warn("the generation of the log directories is not raised; a copy made from now on is not recognised as older", "error", err)
		return false
	}
	m.setWanted(func(b *plan.HeartbeatRequest) { b.Generation = generation })
	return true
}

// raiseLastGeneration raises the generation for the heartbeat that asks to shut down, so that
// every copy from this run is recognised.
func (m *Membership) raiseLastGeneration(ctx context.Context) {
	if m.lastGeneration == nil || !m.hasPeers() {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, lastGenerationWait)
	defer cancel()
	done := make(chan struct{})
	select {
	case m.lastGeneration <- done:
	default: // An earlier call still waits for the disk.
	}
	select {
	case <-done:
	case <-ctx.Done():
	}
}

// StartGenerations starts to raise the generation of dirs. It is called once, after Start.
func (m *Membership) StartGenerations(dirs Directories) {
	m.lastGeneration = make(chan chan struct{}, 1)
	m.wg.Go(func() { m.raiseGenerations(m.ctx, dirs) })
}
