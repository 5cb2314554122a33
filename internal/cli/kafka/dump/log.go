// SPDX-License-Identifier: Apache-2.0

package dump

import (
	"bufio"
	"encoding/binary"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"gregor/internal/protocol/batch"
)

// maxInflated bounds what one damaged batch can make us unpack.
const maxInflated = 1 << 30

// batches walks the whole batches of a .log from position from on; fn ends
// the walk by returning false. It returns where the last whole batch ended.
func batches(path string, from, limit int64, fn func(v batch.View, at int64) bool) (end, size int64, err error) {
	f, err := os.Open(path)
	if err != nil {
		return 0, 0, err
	}
	defer f.Close()
	st, err := f.Stat()
	if err != nil {
		return 0, 0, err
	}
	size = min(st.Size(), from+limit)
	r := bufio.NewReaderSize(io.NewSectionReader(f, from, size-from), 1<<20)
	at := from
	var buf []byte
	for {
		head, err := r.Peek(batch.LogOverhead)
		if err != nil {
			return at, size, nil
		}
		n := int64(binary.BigEndian.Uint32(head[8:])) + batch.LogOverhead
		if n < batch.HeaderSize || n > size-at {
			return at, size, nil
		}
		if int64(cap(buf)) < n {
			buf = make([]byte, n)
		}
		buf = buf[:n]
		if _, err := io.ReadFull(r, buf); err != nil {
			return at, size, err
		}
		v := batch.View(buf)
		if v.Magic() != 2 {
			return at, size, fmt.Errorf("%s: batch at position %d has magic %d: only format 2 is read", path, at, v.Magic())
		}
		if !fn(v, at) {
			return at, size, nil
		}
		at += n
	}
}

const (
	attrLogAppend = 1 << 3
	attrTxn       = 1 << 4
	attrControl   = 1 << 5
)

func timestampType(v batch.View) string {
	if v.Attributes()&attrLogAppend != 0 {
		return "LogAppendTime"
	}
	return "CreateTime"
}

func (d *dumper) log(path string) error {
	switch name := filepath.Base(path); {
	case strings.HasSuffix(name, ".log"):
		base, err := baseOffset(path)
		if err != nil {
			return err
		}
		fmt.Fprintf(d.out, "Log starting offset: %d\n", base)
	case name == "bootstrap.checkpoint":
		fmt.Fprintln(d.out, "KRaft bootstrap snapshot")
	default:
		offset, epoch, ok := strings.Cut(strings.TrimSuffix(name, ".checkpoint"), "-")
		end, err1 := strconv.ParseInt(offset, 10, 64)
		ep, err2 := strconv.ParseInt(epoch, 10, 32)
		if !ok || err1 != nil || err2 != nil {
			return d.checkpoint(path)
		}
		fmt.Fprintf(d.out, "Snapshot end offset: %d, epoch: %d\n", end, ep)
	}

	var inner error
	last := int64(-1)
	var gaps []string
	valid, size, err := batches(path, 0, d.MaxBytes, func(v batch.View, at int64) bool {
		d.batch(v, at)
		if d.Records || d.IsMetadata || d.Decode != nil {
			inner = d.records(v, &last, &gaps)
		}
		return inner == nil
	})
	if err == nil {
		err = inner
	}

	if err != nil {
		return err
	}
	if size > valid && d.MaxBytes == DefaultMaxBytes {
		fmt.Fprintf(d.out, "Found %d invalid bytes at the end of %s\n", size-valid, filepath.Base(path))
	}
	if len(gaps) > 0 {
		d.warnf("Non-consecutive offsets in %s\n%s", path, strings.Join(gaps, "\n"))
	}
	return nil
}

func (d *dumper) batch(v batch.View, at int64) {
	horizon := "OptionalLong.empty"
	if ms, ok := v.DeleteHorizon(); ok {
		horizon = fmt.Sprintf("OptionalLong[%d]", ms)
	}
	a := v.Attributes()
	fmt.Fprintf(d.out, "baseOffset: %d lastOffset: %d count: %d baseSequence: %d lastSequence: %d producerId: %d producerEpoch: %d partitionLeaderEpoch: %d isTransactional: %t isControl: %t deleteHorizonMs: %s",
		v.BaseOffset(), v.LastOffset(), v.Count(), v.BaseSequence(), v.LastSequence(), v.ProducerID(),
		v.ProducerEpoch(), v.LeaderEpoch(), a&attrTxn != 0, a&attrControl != 0, horizon)
	fmt.Fprintf(d.out, " position: %d %s: %d size: %d magic: %d compresscodec: %s crc: %d isvalid: %t\n",
		at, timestampType(v), v.MaxTimestamp(), v.Size(), v.Magic(), batch.Codec(a&7), v.CRC(), v.CheckCRC() == nil)
}

func (d *dumper) records(v batch.View, last *int64, gaps *[]string) error {
	body, err := v.Body(nil, maxInflated)
	if err != nil {
		return fmt.Errorf("batch at offset %d: %w", v.BaseOffset(), err)
	}

	decode := d.Decode
	if d.IsMetadata {
		decode = metadataDecoder(v)
	}

	control := v.Attributes()&attrControl != 0
	r := batch.NewReader(body, v.Count())
	for {
		rec, ok, err := r.Next()
		if err != nil {
			return fmt.Errorf("batch at offset %d: %w", v.BaseOffset(), err)
		}
		if !ok {
			return nil
		}

		offset := v.BaseOffset() + int64(rec.OffsetDelta)
		// Differs from Kafka: 4.4 also reports the first record of a segment whose
		// offset is not 0, as following -1. Nothing is missing there.
		if *last >= 0 && offset != *last+1 {
			*gaps = append(*gaps, fmt.Sprintf("  %d is followed by %d", *last, offset))
		}
		*last = offset

		prefix := "| "
		if !d.SkipMetadata {
			seq := v.BaseSequence()
			if seq >= 0 {
				seq = batch.AddSequence(seq, rec.OffsetDelta)
			}
			var names []string
			for k := range rec.Headers() {
				names = append(names, string(k))
			}
			ts := v.Timestamp(rec)
			fmt.Fprintf(d.out, "| offset: %d %s: %d keySize: %d valueSize: %d sequence: %d headerKeys: [%s]",
				offset, timestampType(v), ts, sizeOf(rec.Key), sizeOf(rec.Value), seq, strings.Join(names, ","))
			prefix = " "
			if control {
				d.control(rec)
			}
		}

		if decode != nil && !control {
			key, value, hasKey, hasValue := decode(rec, offset)
			if hasKey {
				fmt.Fprintf(d.out, "%skey: %s", prefix, key)
			}
			if hasValue {
				fmt.Fprintf(d.out, " payload: %s", value)
			}
		}
		fmt.Fprintln(d.out)
	}
}

func sizeOf(b []byte) int {
	if b == nil {
		return -1
	}
	return len(b)
}

func (d *dumper) control(rec batch.Record) {
	c, err := batch.ParseControl(rec)
	switch {
	case err != nil:
		fmt.Fprintf(d.out, " controlType: UNKNOWN(%s)", err)
	case c.Type == batch.Abort:
		fmt.Fprintf(d.out, " endTxnMarker: ABORT coordinatorEpoch: %d", c.CoordinatorEpoch)
	case c.Type == batch.Commit:
		fmt.Fprintf(d.out, " endTxnMarker: COMMIT coordinatorEpoch: %d", c.CoordinatorEpoch)
	default:
		fmt.Fprintf(d.out, " controlType: %d", c.Type)
	}
}
