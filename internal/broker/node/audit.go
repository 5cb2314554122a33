// SPDX-License-Identifier: Apache-2.0

package node

import (
	"context"
	"fmt"
	"net"
	"time"

	"gregor/internal/broker/access/audit"
)

// startAudit starts the audit log, if it has a destination.
func (n *Node) startAudit(context.Context) (err error) {
	b, to := n.live.Broker(), n.cfg.Settings.Audit()
	cfg := audit.Config{Node: b.NodeID, Now: n.cfg.Now, Changed: func(destination string, err error) {
		if err != nil {
			n.log.Error("the audit log cannot be written; its records wait in memory", "destination", destination, "error", err)
			return
		}
		n.log.Info("the audit log is written again", "destination", destination)
	}}
	if to.File != "" {
		if cfg.File, err = audit.File(to.File); err != nil {
			return fmt.Errorf("gregor.audit.file: %w", err)
		}
	}
	if to.Topic != "" && b.IsBroker {
		n.auditPeers = n.newPeers()
		cfg.Topic = auditTopic{n, to.Topic}.write
	} else if to.Topic != "" && to.File == "" {
		n.log.Warn("requests to this node are not audited: only brokers write to gregor.audit.topic; set gregor.audit.file")
	}
	if cfg.File != nil || cfg.Topic != nil {
		n.audit = audit.Start(cfg)
	}
	return nil
}

// auditFlush bounds how long a stopping node waits for the destinations of the audit log.
const auditFlush = 5 * time.Second

func (n *Node) flushAudit(ctx context.Context) {
	if n.audit != nil {
		ctx, cancel := context.WithTimeout(ctx, auditFlush)
		defer cancel()
		n.audit.Flush(ctx)
	}
}

func (n *Node) closeAudit(ctx context.Context) {
	if n.audit == nil {
		return
	}
	n.flushAudit(ctx)
	n.audit.Close()
	if n.auditPeers != nil {
		n.auditPeers.Close()
	}
	if waiting, _ := n.audit.Backlog(); waiting > 0 {
		n.log.Error("the node stops with audit records that are not written to all destinations", "records", waiting)
	}
}

// auditBacklog implements metrics.Sources.Audit.
func (n *Node) auditBacklog() (waiting, dropped int64) {
	if !n.up.Load() || n.audit == nil {
		return 0, 0
	}
	return n.audit.Backlog()
}

// auditLogin records a failed login. cause must not contain a secret.
func (n *Node) auditLogin(remote net.Addr, listener, mechanism string, cause error) {
	if n.audit != nil {
		n.audit.Record(audit.Client{Host: hostOf(remote), Listener: listener},
			audit.Action{Request: audit.Login, Detail: fmt.Sprintf("%.40s: %v", mechanism, cause), Outcome: audit.Denied})
	}
}

func hostOf(remote net.Addr) string {
	if host, _, err := net.SplitHostPort(remote.String()); err == nil {
		return host
	}
	return remote.String()
}
