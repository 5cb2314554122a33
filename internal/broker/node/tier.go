// SPDX-License-Identifier: Apache-2.0

package node

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"

	"gregor/internal/base/objstore"
	"gregor/internal/broker/meta"
	metaplan "gregor/internal/broker/meta/plan"
	"gregor/internal/broker/node/metrics"
	"gregor/internal/broker/replica"
	"gregor/internal/broker/storage"
	"gregor/internal/broker/tier"
	"gregor/internal/config"
	"gregor/internal/diagnose/activity"
	"gregor/internal/security/acl"
)

// tierHost has this broker's use of the store for tiered topics and backups. open sets service, before anything reads it
// but the HTTP server, which does not until the node is up.
type tierHost struct {
	env
	service *tier.Service // nil: the node has no store
}

// openTier makes the service. It sends no request, so that a broker starts while its store is away.
func (n *Node) openTier(context.Context) error {
	b := n.live.Broker()
	if !b.IsBroker || b.Tier.Store.URL == "" {
		return nil
	}
	store, err := n.openTierStore(b)
	if err != nil {
		return err
	}
	n.tier.service = tier.New(tier.Config{
		Store: store, Settings: n.live.Broker, Image: n.Image, Table: func() *replica.Table { return n.replicas.table },
		Controller: tierController{n.control}, FS: n.cfg.FS, Now: n.cfg.Now, Clock: n.clock, Log: n.logs.Logger(logStorage),
		RetentionLog: n.logs.Limited(logStorage), Cleaned: n.replicas.cleaner.Cleaned, Returned: (*storage.Log).RecordsReturned,
		PauseCleaner: func(l *storage.Log) func() {
			n.replicas.cleaner.BeginMove(l)
			return func() { n.replicas.cleaner.EndMove(l, nil) }
		},
	})
	n.replicas.remote = n.tier.service
	n.replicas.cleaner.UsePermits(n.tier.service.CleaningPermit)
	n.registry.MustRegister(metrics.NewTier(n.tier.service.Metrics))
	return nil
}

func (n *Node) openTierStore(b *config.Broker) (objstore.Store, error) {
	if n.cfg.Store != nil {
		return n.cfg.Store, nil
	}
	return n.openStore(b.Tier.Store)
}

// openStore opens any store that settings name. It sends no request, and the store's requests have no time-out.
func (n *Node) openStore(c config.ObjectStore) (objstore.Store, error) {
	switch {
	case c.Directory != "" && n.live.Broker().IsSecured():
		return objstore.PrivateDirectory(n.cfg.FS, c.Directory), checkStoreDirectory(c, n.live.Broker().LogDirs)
	case c.Directory != "":
		return objstore.Directory(n.cfg.FS, c.Directory), checkStoreDirectory(c, n.live.Broker().LogDirs)
	case n.services.S3() == nil:
		return nil, fmt.Errorf("%s: a broker in another program has no S3 client and none for Azure; use a directory, or gregor server",
			c.Setting("url"))
	}
	return n.services.S3()(c)
}

// checkStoreDirectory refuses a store in a log directory, which would be lost together with it.
func checkStoreDirectory(store config.ObjectStore, logDirs []string) error {
	for _, dir := range logDirs {
		absDir, dirErr := filepath.Abs(dir)
		absStore, storeErr := filepath.Abs(store.Directory)
		if inside, err := filepath.Rel(absDir, absStore); dirErr == nil && storeErr == nil && err == nil && filepath.IsLocal(inside) {
			return fmt.Errorf("%s: %s is within the log directory %s; choose a directory outside of it",
				store.Setting("url"), store.Directory, dir)
		}
	}
	return nil
}

// checkTieredTopics refuses the start of a broker that could not serve the older records of a topic.
func (t *tierHost) checkTieredTopics() error {
	if t.live.Broker().Tier.Enabled {
		return nil
	}
	for name, settings := range t.image.Load().ConfigsOf(meta.TopicResource) {
		if value, _ := settings.Get(config.RemoteStorageEnable); config.IsTiered(value) {
			return fmt.Errorf("topic %s is tiered, so this broker needs remote.log.storage.system.enable=true. "+
				"To do without, first delete the tiered topics or turn their tiering off", name)
		}
	}
	return nil
}

func (t *tierHost) start() {
	if t.service != nil {
		t.service.Start()
	}
}

func (t *tierHost) changed(d *meta.Delta) {
	if t.service != nil {
		t.service.Changed(d)
	}
}

func (t *tierHost) close() {
	if t.service != nil {
		t.service.Close()
	}
}

func describable(rights *acl.Rights) func(string) bool {
	return func(topic string) bool { return rights.May(acl.Topic, acl.Describe, topic) }
}

// report returns nil without a store.
func (t *tierHost) report(rights *acl.Rights) *activity.Tier {
	if t.service == nil {
		return nil
	}
	return t.service.Report(describable(rights))
}

// serve implements admin.LogDirs.Tier.
func (t *tierHost) serve(ctx context.Context, req activity.TierRequest, rights *acl.Rights) (activity.TierResponse, error) {
	switch {
	case t.service != nil:
		return t.service.Serve(ctx, req, describable(rights))
	case req.Operation == activity.TierStatus:
		return activity.TierResponse{}, nil
	}
	return activity.TierResponse{}, errors.New("the broker has no store; set gregor.tier.url")
}

// tierController is the controller's client, which is made after the service.
type tierController struct{ control *controlPlane }

func (c tierController) CommitTier(ctx context.Context, commit metaplan.TierCommit) ([]error, error) {
	return c.control.client.CommitTier(ctx, commit)
}

func (c tierController) CatchUp(ctx context.Context) error { return c.control.client.CatchUp(ctx) }
