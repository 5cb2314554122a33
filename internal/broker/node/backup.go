// SPDX-License-Identifier: Apache-2.0

package node

import (
	"context"
	"time"

	"gregor/internal/base/objstore"
	"gregor/internal/broker/api"
	"gregor/internal/broker/backup"
	"gregor/internal/broker/coord/group/sharegroup"
	"gregor/internal/broker/coord/share"
	"gregor/internal/broker/meta/plan"
	"gregor/internal/broker/node/metrics"
	"gregor/internal/config"
	"gregor/internal/protocol/backupapi"
	"gregor/internal/protocol/extension"
	"gregor/internal/protocol/wire"
)

// makeBackups makes the service for backups if the broker has a store. It needs the coordinators, and precedes the first image.
func (n *Node) makeBackups() error {
	if b := n.live.Broker(); n.tier.service == nil && (!b.IsBroker || b.Backup.RestoreStore.URL == "") {
		return nil
	}

	settings := n.live.Broker().Backup
	own, err := n.openOptionalStore(settings.Store, n.cfg.BackupStore)
	if err != nil {
		return err
	}
	source, err := n.openOptionalStore(settings.RestoreStore, nil)
	if err != nil {
		return err
	}

	co := n.coordination
	co.backups = backup.New(backup.Config{
		Broker: n.live.Broker, Image: n.Image, Now: n.cfg.Now, Clock: n.clock,
		Log: n.logs.Logger(logStorage), AuditTopic: n.cfg.Settings.Audit().Topic,
		Tier: n.tier.service, Table: n.replicas.table, Txns: co.txns, Groups: co.groups, ShareState: co.shareState.Do,
		NewPeers: n.connector.NewPool, OwnStore: own, RestoreStore: source,
		// These reach what is made later.
		ChangeShareState: func(ctx context.Context, change *sharegroup.StateChange) ([]share.Outcome, error) {
			return co.shareGroupAPI.ChangeState(ctx, change)
		},
		CreateInternal: func(topic string) { co.topics.CreateInternal(topic) },
		Change: func(ctx context.Context, change plan.BackupChange) error {
			return n.control.client.ChangeBackup(ctx, change)
		},
	})
	n.registry.MustRegister(metrics.NewBackups(func() (*backupapi.Status, time.Duration) {
		if !n.state.up.Load() {
			return nil, 0
		}
		return co.backups.Status(0), co.backups.HeldFor()
	}))
	return nil
}

// openOptionalStore returns nil for settings without a URL. A simulation passes the store that replaces the named one.
func (n *Node) openOptionalStore(c config.ObjectStore, store objstore.Store) (_ objstore.Store, err error) {
	if c.URL == "" {
		return nil, nil
	}
	if store == nil {
		if store, err = n.openStore(c); err != nil {
			return nil, err
		}
	}
	return objstore.WithTimeout(store, c.Timeout), nil
}

func (co *coordination) startBackups() {
	if co.backups != nil {
		co.backups.Start()
	}
}

func (co *coordination) stopBackups() {
	if co.backups != nil {
		co.backups.Close()
	}
}

// backupRoutes has the private request by which brokers take points and restore them together.
func (co *coordination) backupRoutes() []api.Route {
	serve := func(ctx context.Context, _ *api.Call, body []byte) (wire.Reply, wire.Pending) {
		answer, err := co.backups.ServeCall(ctx, body)
		if err != nil {
			return wire.Reply{None: true, Close: true, Why: "backup: " + err.Error()}, nil
		}
		return private(answer), nil
	}
	return []api.Route{api.Private(extension.KeyBackupCall, serve).Parks()}
}
