// SPDX-License-Identifier: Apache-2.0

// Package merge puts the records of a repartition topic back into the order in which they would have arrived live.
// It has no side effects.
//
// Several tasks, the writers, fill each partition of such a topic. With a backlog, one writer may be hours ahead of
// another. In offset order, the fastest writer would close the windows that the records of the others belong to.
// Watermarks among the records are no solution, because Java would decode them as data.
//
//  1. A writer stamps each record with its own partition and with a merge time, which is the time of the input record
//     that caused it. The result of a window has an old timestamp, but the merge time of the record that closed the window.
//  2. The reader's Queue has a lane for each writer, and offers the first record with the least merge time.
//  3. An empty lane holds up the task until the writer's commits prove that nothing older will come. A Tracker finds that out.
//  4. The reader commits its lowest unprocessed offset, and how far each lane is beyond that offset.
//
// For example, writer 0 has put the times 10, 30 and 50 at the offsets 0 to 2, and writer 1 the time 20 at offset 3.
// The reader processes 10 and 20, and commits offset 1 with the note that lane 1 is done below offset 4. When writer 1
// commits the time 40, the reader processes 30. It processes 50 when writer 1 has committed the end of its input.
package merge
