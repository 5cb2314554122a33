// SPDX-License-Identifier: Apache-2.0

package command

import "fmt"

// NoteBarrier follows the result of a promotion, a failover or a restore, each of which ends the partitions with a barrier.
func (c *Connection) NoteBarrier() {
	if !c.JSON {
		fmt.Fprintln(c.Env.Err, "note: Each partition now contains a marker, which segmentio/kafka-go and kafka-python 2.0.2 deliver "+
			"as a record. If you use one of them, skip the record whose key is 4 zero bytes and whose value is 6 zero bytes.")
	}
}
