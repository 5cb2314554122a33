// SPDX-License-Identifier: Apache-2.0

// Package tier keeps the older records of tiered topics, and the copies for backups, in an object store.
//
// Leaders upload and delete, and every replica reads. Package plan decides, and the controller
// commits. docs/architecture/tier.md has the rules.
//
// Read round.go, upload.go and reader.go first.
//
// # Files
//
//   - The service and its rounds: service.go, round.go, leader.go, upkeep.go, memory.go.
//   - Uploading: upload.go, commits.go, stalls.go. backup.go uploads for backup points.
//   - Deleting: deletion.go. prune.go and later_points.go delete what no backup point needs.
//   - Reading: reader.go, demand.go, search.go, objects.go.
//   - The caches: cache.go, cache_write_back.go, chunk.go, lru.go, unresponsive_disk.go.
//   - The store and its failures: gate.go, store_check.go, unreadable.go, lost_store.go, advice.go.
//   - Damage and its repair: verify.go, found_damage.go, repair.go, salvage.go, time_checks.go.
//     adopt.go is for metadata that is older than the store.
//   - Restoring: restore.go.
//   - Status: status.go, metrics.go.
package tier
