// SPDX-License-Identifier: Apache-2.0

package node

import (
	"fmt"
	"strconv"
	"sync/atomic"

	"gregor/internal/broker/api/admin"
	"gregor/internal/broker/meta"
	"gregor/internal/broker/node/quotas"
	"gregor/internal/broker/node/topics"
	"gregor/internal/config"
)

// publisher passes each new image of the metadata to the parts of the node.
//
// Concurrency: the quorum's goroutine and the start call it; publishing lets one of them work at a time.
type publisher struct {
	env
	settings     *config.Settings
	self         *identity
	served       *servedImage
	quotas       *quotas.Set
	replicas     *replicaHost
	tier         *tierHost
	coordination *coordination
	leadsQuorum  func() bool
	published    func(*meta.Image) // may be nil

	publishing chan struct{} // capacity 1
	caughtUp   bool          // guarded by publishing; see publish
	telemetry  atomic.Pointer[admin.TelemetrySubscriptions]
}

// busy tells whether an image is being applied.
func (pub *publisher) busy() bool { return len(pub.publishing) > 0 }

// loadRules makes the first rules of access control on a controller that is no broker, once it has caught up.
func (pub *publisher) loadRules() {
	pub.publishing <- struct{}{}
	defer func() { <-pub.publishing }()
	pub.served.loadRules()
}

// publish processes a new image. Settings are applied at once, because the connection to the
// controller may need them. The rest waits until this broker has caught up: after a restart it
// first gets older metadata again, which must not be applied. The deletion of a topic that was
// created again since, for example, would delete its records.
func (pub *publisher) publish(img *meta.Image, d *meta.Delta) {
	pub.publishing <- struct{}{}
	defer func() { <-pub.publishing }()
	if !pub.confirmFounding(img, d) {
		return
	}
	pub.checkLevel(img)
	pub.applySettings(img, d)
	if d.Quotas {
		pub.quotas.Apply(d.Old, img)
	}
	if !pub.caughtUp {
		if jumps := img.Version() > d.Old.Version()+1; jumps {
			pub.replicas.table.NoteFormer(d.Old)
		}
		pub.served.setApplied(img, pub.image)
		return
	}
	pub.apply(img, d)
}

// catchUp applies the metadata, once this node has everything that is committed. That opens the logs,
// and recovers them after an unclean stop.
func (pub *publisher) catchUp() {
	pub.publishing <- struct{}{}
	defer func() { <-pub.publishing }()
	pub.caughtUp = true
	img := pub.image.Load()
	pub.served.loadRules()
	pub.apply(img, meta.Diff(meta.Empty(), img))
	pub.compareMinISR(img)
}

// compareMinISR logs a warning if the properties file has another value than the cluster, whose
// value is in force.
func (pub *publisher) compareMinISR(img *meta.Image) {
	written, where, ok := pub.settings.Written(topics.MinISR)
	if counts, has := img.Settings(meta.BrokerResource, "").Get(topics.MinISR); ok && has && counts != written {
		pub.log.Warn("this setting is not in force: the cluster has a value of its own, which kafka-configs --entity-type brokers --entity-default changes",
			"setting", topics.MinISR, "written", written, "in", where, "in_force", counts)
	}
}

// apply passes an image to the components in this order: partitions, because a request that
// sees a new topic needs them; the rules of access control; the pointer that requests read; coordinators, which clients find
// by that pointer.
func (pub *publisher) apply(img *meta.Image, d *meta.Delta) {
	pub.subscribeTelemetry(img, d)
	for _, dir := range pub.replicas.dirs.Hosting() {
		dir.AllowJournalCompression()
	}
	if err := pub.replicas.table.Apply(d); err != nil {
		pub.log.Error("not all of the metadata could be carried out", "error", err)
	}
	pub.served.setApplied(img, pub.image)
	pub.metrics.MetadataChanged(d, pub.leadsQuorum())
	pub.coordination.apply(img, d)
	pub.tier.changed(d)
	pub.replicas.links.Changed()
	if pub.published != nil {
		pub.published(img)
	}
}

// applySettings applies dynamic broker settings.
func (pub *publisher) applySettings(img *meta.Image, d *meta.Delta) {
	own := strconv.Itoa(int(pub.live.Broker().NodeID))
	for _, r := range d.Configs {
		if r.Type != meta.BrokerResource || (r.Name != "" && r.Name != own) {
			continue
		}
		for _, err := range pub.live.Apply(img.Settings(meta.BrokerResource, "").Map(), img.Settings(meta.BrokerResource, own).Map()) {
			pub.log.Warn("a dynamic setting cannot be used", "error", err)
		}
		return
	}
}

// checkLevel stops the node if the cluster may write records that this program cannot read.
// Other features are checked when the node registers: after a restart it first gets older
// metadata, whose levels it need not support any more.
func (pub *publisher) checkLevel(img *meta.Image) {
	for _, f := range pub.self.features {
		if f.Name == meta.GregorVersion && img.Level() > f.Max {
			pub.state.fail(fmt.Errorf("the cluster is at level %d of %s, which this program does not know: start a newer one", img.Level(), f.Name))
		}
	}
}
