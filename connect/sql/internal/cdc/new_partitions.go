// SPDX-License-Identifier: Apache-2.0

package cdc

import (
	"maps"
	"slices"
	"strings"

	"gregor/connect"
	"gregor/connect/sql/internal/cdc/event"
	"gregor/connect/sql/internal/cdc/offset"
)

// This file finds out what has happened to a partition of an exact copy before a review first saw it.
//
// A review notices a TRUNCATE, a DROP or a DETACH by comparing a partition's file with the stored one, and a new partition has none.
// To empty the copy for every new partition would be safe, but tables get one every day. So the task collects evidence.
//
//  1. The log names the partition of a change. The task stores the first row that it sends of an unknown partition, and follows that row.
//  2. A review stops the task if such a partition is gone. Otherwise it stores the file, and later reviews compare that as usual.
//     It has the table read again only if the partition may have brought rows along.
//  3. Once the stream has passed the end that the log had at the review, hasLostRows decides about the time before the review.
//
// For example, transaction 700 creates a partition, inserts the ids 11 and 12, and truncates it. PostgreSQL then empties the file in place,
// so the catalog shows nothing. But the table lacks the id 11, for which the stream has had no delete.

// newPartition is what the copy has got of a partition that no review has judged yet.
type newPartition struct {
	// ReadFile is the file from which a snapshot has read the partition, if that was before the first review.
	ReadFile string `json:"read_file,omitempty"`
	// IsOfNewTable is set if the first review of the table has found the partition, which may then be years old.
	IsOfNewTable bool `json:"new_table,omitempty"`

	// TxID is the transaction of the first change, or 0. The other fields describe the row of that change.
	TxID uint32 `json:"txid,omitempty"`
	// LSN is that of the row's last change, so that a change which is read again after a restart has no effect.
	LSN offset.LSN `json:"lsn,omitempty"`
	// Key is nil if it is unusable, or if the row has been deleted, has got another key, or has lost its key to another row.
	Key map[string]string `json:"key,omitempty"`
	// HasOutlivedTx is set once a later transaction has changed the row.
	HasOutlivedTx bool `json:"outlived,omitempty"`
}

// follow takes a change of the table, and reports whether that was one of the first row.
func (p *newPartition) follow(c event.Change, txID uint32) bool {
	had, has := c.HasKey(c.Old, p.Key), c.HasKey(c.New, p.Key)
	if c.LSN <= p.LSN || (!had && !has) {
		return false
	}

	p.LSN = c.LSN
	p.HasOutlivedTx = p.HasOutlivedTx || (had && txID != p.TxID)
	if had != has {
		p.Key = nil
	}
	return true
}

// Changed implements event.Observer, and is step 1.
func (i *incremental) Changed(c event.Change) error {
	d := i.known[c.TableID]
	isNews := false
	for oid, p := range d.NewPartitions {
		if p.follow(c, i.txID) {
			d.NewPartitions[oid] = p
			isNews = true
		}
	}

	p, isNew := d.NewPartitions[c.Partition]
	if c.Partition != 0 && p.TxID == 0 && (isNew || d.Files[c.Partition] == "") {
		p.TxID, p.LSN = i.txID, c.LSN
		p.Key = c.KeyOf(c.New)
		if d.OID == 0 { // The table is new too.
			d.OID, d.Schema = c.TableOID, c.Schema
		}
		d.setNewPartition(c.Partition, p)
		isNews = true
	}

	if !isNews {
		return nil
	}
	return i.store([]connect.Record{i.remember(c.TableID, d)}, 0)
}

func (d *definition) setNewPartition(oid uint32, p newPartition) {
	if d.NewPartitions == nil {
		d.NewPartitions = map[uint32]newPartition{}
	}
	d.NewPartitions[oid] = p
}

// leavesQuery lists the partitions that a query of the table $1 reads now, whatever the transaction's snapshot shows of the catalog.
const leavesQuery = `SELECT relid::oid::int8 AS oid, pg_relation_filenode(relid)::text AS file FROM pg_partition_tree($1::oid) WHERE isleaf`

// leaf is a row of leavesQuery.
type leaf struct {
	OID  uint32
	File string
}

// noteReadPartitions is step 1 for a snapshot that has read a table and still locks it. It returns the positions to store.
func (c *capture) noteReadPartitions(s *session, t table) (records []connect.Record, _ error) {
	d := c.known[t.id()]
	if !t.Partitioned || d.Files == nil {
		return nil, nil
	}

	leaves, err := query[leaf](c.ctx, s, leavesQuery, oidText(t.OID))
	for _, l := range leaves {
		if p := d.NewPartitions[l.OID]; d.Files[l.OID] == "" && p.ReadFile == "" {
			p.ReadFile = l.File
			d.setNewPartition(l.OID, p)
			records = []connect.Record{c.remember(t.id(), d)}
		}
	}
	return records, err
}

// seesFirstRows reports whether queries see the transactions that have filled new partitions, which would otherwise seem dropped.
func (i *incremental) seesFirstRows() (bool, error) {
	var txIDs []uint32
	for _, d := range i.known {
		for _, p := range d.NewPartitions {
			if p.TxID != 0 {
				txIDs = append(txIDs, p.TxID)
			}
		}
	}
	unseen, err := i.awaitVisible(txIDs)
	return len(unseen) == 0, err
}

// partitionsQuery describes the past of the partitions with the OIDs $1, by the transactions and commands that wrote the catalog's rows.
// No statement writes the row of the system column -1 again. ATTACH writes the rows of all other columns with the row in pg_inherits,
// whereas CREATE TABLE ... PARTITION OF writes them earlier. A table's first file has the table's OID as its number.
const partitionsQuery = `SELECT c.oid::int8, created.xmin::text::int8 AS createdby, c.xmin::text::int8 AS alteredby,
		relfilenode NOT IN (0, c.oid) AS hasnewfile, NOT c.xmin = i.xmin AS isalteredaspartition,
		relkind = 'p' OR (relkind = 'r' AND pg_relation_size(c.oid) = 0) AS isempty,
		relkind IN ('r', 'p') AND relpersistence = 'p' AND created.xmin = i.xmin AND EXISTS (SELECT FROM pg_attribute a
			WHERE a.attrelid = c.oid AND a.attnum > 0 AND NOT a.attisdropped AND a.xmin = i.xmin
				AND a.cmin::text::int8 < i.cmin::text::int8) AS beganaspartition,
		ARRAY (SELECT up.xmin::text::int8 FROM pg_partition_ancestors(c.oid) JOIN pg_inherits up ON up.inhrelid = relid
			JOIN pg_attribute a ON a.attrelid = relid AND a.attnum = -1 WHERE NOT a.xmin = up.xmin) AS attachedby
	FROM pg_class c JOIN pg_inherits i ON inhrelid = c.oid JOIN pg_attribute created ON attrelid = c.oid AND attnum = -1
	WHERE c.oid = ANY ($1::oid[])`

// partitionPast is a row of partitionsQuery, with what the task has found out right afterwards.
type partitionPast struct {
	OID, CreatedBy, AlteredBy uint32
	// AttachedBy has the transactions that have attached the partition or an ancestor, other than those that created them.
	AttachedBy                       []uint32
	HasNewFile, IsAlteredAsPartition bool
	IsEmpty, BeganAsPartition        bool

	// txID is that of the newPartition for which the rest was read.
	txID        uint32
	hasFirstRow bool
	view        view
}

// mayHaveUnloggedRows includes a new file, because that is all that remains of SET UNLOGGED and SET LOGGED.
func (past partitionPast) mayHaveUnloggedRows() bool {
	return !past.BeganAsPartition || past.HasNewFile
}

// hasLostRows is step 3. canRefill is set if a doubt does not stop the task.
func (p newPartition) hasLostRows(past partitionPast, canRefill bool) bool {
	if p.TxID == 0 {
		return false
	}
	isSinceFirstRow := func(txID uint32) bool { return txID-p.TxID < past.view.Next-p.TxID }

	// Rows may have been deleted while the partition was detached, and nothing shows whether an ATTACH was the first one. The order of
	// the ids is only a hint, but a task that cannot refill would otherwise stop whenever a table is attached and then written.
	mayHaveLeft := func(txID uint32) bool { return canRefill || (isSinceFirstRow(txID) && txID != p.TxID) }
	if slices.ContainsFunc(past.AttachedBy, mayHaveLeft) {
		return true
	}

	if p.Key != nil && past.hasFirstRow {
		return false
	}

	// A transaction that began before the first row can truncate too, so any change after the attachment counts.
	mayBeTruncated := past.HasNewFile && (isSinceFirstRow(past.AlteredBy) || (past.IsAlteredAsPartition && !p.IsOfNewTable))
	mayBeTruncatedInPlace := isSinceFirstRow(past.CreatedBy) && !p.HasOutlivedTx
	return mayBeTruncated || mayBeTruncatedInPlace
}

// reviewPartitions has steps 2 and 3. It returns the current definition with NewPartitions, and with what follow must do for them.
func (i *incremental) reviewPartitions(id string, old, now definition) (definition, error) {
	now.NewPartitions = maps.Clone(old.NewPartitions)
	var added []uint32
	for oid, file := range now.Files {
		if oid == now.OID || old.Files[oid] != "" {
			continue
		}
		p := old.NewPartitions[oid]
		now.HasLostRows = now.HasLostRows || (p.ReadFile != "" && !strings.HasPrefix(file, p.ReadFile+"."))
		p.IsOfNewTable = old.Files == nil
		now.setNewPartition(oid, p)
		added = append(added, oid)
	}
	if err := i.readPasts(id, now); err != nil {
		return now, err
	}

	// The rows of a sub-partition are also missing from the log if only its parent was attached.
	now.Unread = slices.ContainsFunc(added, func(oid uint32) bool { return i.pasts[oid].mayHaveUnloggedRows() }) &&
		slices.ContainsFunc(added, func(oid uint32) bool { return !i.pasts[oid].IsEmpty })

	at, _ := i.changes.Position()
	for oid, p := range now.NewPartitions {
		if past, isRead := i.pasts[oid]; isRead && at.Commit >= past.view.LogEnd {
			now.HasLostRows = now.HasLostRows || p.hasLostRows(past, i.FollowsTruncate)
			delete(now.NewPartitions, oid)
			delete(i.pasts, oid)
		}
	}
	return now, nil
}

// readPasts completes i.pasts. It fails with stateLocked instead of holding up the stream.
func (i *incremental) readPasts(id string, d definition) error {
	var oids []string
	for oid, p := range d.NewPartitions {
		if past, isRead := i.pasts[oid]; !isRead || past.txID != p.TxID {
			delete(i.pasts, oid)
			oids = append(oids, oidText(oid))
		}
	}
	if oids == nil {
		return nil
	}

	pasts, err := poll[partitionPast](i.ctx, i.session, partitionsQuery, "{"+strings.Join(oids, ",")+"}")
	if err != nil {
		return err
	}
	for n := range pasts {
		p := d.NewPartitions[pasts[n].OID]
		pasts[n].txID = p.TxID
		pasts[n].hasFirstRow, err = i.hasRow(event.Quote(d.Schema, strings.TrimPrefix(id, d.Schema+".")), p.Key)
		if err != nil {
			return err
		}
	}

	v, err := i.readView("")
	if err != nil {
		return err
	}
	for _, past := range pasts {
		past.view = v
		i.pasts[past.OID] = past
	}
	return nil
}

// hasRow is false if the row cannot be looked up, as without the permission.
func (i *incremental) hasRow(table string, key map[string]string) (bool, error) {
	if key == nil {
		return false, nil
	}

	var conditions, values []string
	for name, value := range key {
		conditions = append(conditions, event.Quote(name)+" = "+parameters(len(values), 1))
		values = append(values, value)
	}
	rows, err := poll[struct{}](i.ctx, i.session, "SELECT FROM "+table+" WHERE "+strings.Join(conditions, " AND "), values...)
	if state := stateOf(err); state == stateNoPrivilege || (state != "" && !isTemporary(state)) {
		return false, nil
	}
	return len(rows) > 0, err
}
