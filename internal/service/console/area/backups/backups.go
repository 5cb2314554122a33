// SPDX-License-Identifier: Apache-2.0

// Package backups lists the backup points of the cluster, and its latest restore.
package backups

import (
	"cmp"
	"errors"
	"net/http"
	"slices"
	"time"

	"gregor/internal/client/backups"
	"gregor/internal/diagnose"
	"gregor/internal/protocol/backupapi"
	"gregor/internal/security/acl"
	"gregor/internal/service/console/route"
	"gregor/internal/service/console/view"
)

// Area returns the route of the list.
func Area() route.Area {
	return route.Area{Name: "backups", Routes: []route.Route{
		route.Read("backups", "Describe on the cluster", readBackups).Every(route.ServicePeriod),
	}}
}

// maxRows keeps the page small if points are taken every minute.
const maxRows = 1000

type backupsPage struct {
	Enabled             bool
	Cluster             string
	Interval, Retention float64 // ms
	Kept                int
	Newest              time.Time // of the complete points
	Failure             string
	Taking, Restore     string // sentences about the point and the restore in progress
	Points              []pointRow
}

type pointRow struct {
	Number             view.Int64
	Taken              time.Time
	Topics, Partitions int32
	Bytes              float64
	Problem            string
	view.Health
}

func readBackups(c *route.Call, _ route.None) (backupsPage, error) {
	if err := c.Require(acl.Cluster, acl.Describe, acl.ClusterName); err != nil {
		return backupsPage{}, err
	}
	resp, err := backups.New(c.Client()).Ask(c.Ctx, backupapi.Request{Op: backupapi.List})
	if errors.Is(err, backups.ErrUnsupported) {
		return backupsPage{}, route.Fail(http.StatusNotImplemented, "This cluster has no backups. They need brokers of Gregor.")
	}
	if err != nil {
		return backupsPage{}, err
	}
	return pageOf(resp.Status), nil
}

var stateTitles = map[string]string{backupapi.Damaged: "Damaged", backupapi.Unreadable: "Unreadable"}

func pageOf(s *backupapi.Status) backupsPage {
	page := backupsPage{
		Enabled: s.Enabled, Cluster: s.Cluster, Interval: float64(s.IntervalMs), Retention: float64(s.RetentionMs),
		Kept: len(s.Points), Failure: s.Failure,
	}
	for _, p := range slices.Backward(s.Points) {
		health := view.HealthOf(diagnose.Warning, cmp.Or(stateTitles[p.State], "Partial"))
		if p.State == backupapi.Complete {
			health = view.HealthOf("", "Complete")
			if page.Newest.IsZero() {
				page.Newest = p.Time
			}
		}
		if len(page.Points) < maxRows {
			page.Points = append(page.Points, pointRow{
				Number: view.Int64(p.Number), Taken: p.Time, Topics: p.Topics, Partitions: p.Partitions, Bytes: float64(p.Bytes),
				Problem: p.Problem, Health: health,
			})
		}
	}
	switch p := s.Taking; {
	case p != nil && p.Partitions > 0:
		page.Taking = diagnose.Say("A point is being taken: {} of {} are complete.",
			diagnose.Number(p.Done), diagnose.Count(p.Partitions, "partition")).String()
	case p != nil:
		page.Taking = "A point is being taken."
	case s.Requested:
		page.Taking = "A point has been requested, and has not begun yet."
	}
	if r := s.Restore; r != nil && r.State == backupapi.Running {
		page.Restore = diagnose.Say("Point {} of cluster {} is being restored: {} of {} are complete. {}",
			r.Point, r.Cluster, diagnose.Number(r.Progress.Done), diagnose.Count(r.Progress.Partitions, "partition"), r.Obstacle).String()
	}
	return page
}
