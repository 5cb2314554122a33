// SPDX-License-Identifier: Apache-2.0

package batch

import (
	"encoding/binary"
	"math"
)

// SetMaxTimestamp sets the largest timestamp and the timestamp type. Call UpdateCRC afterwards.
func (v View) SetMaxTimestamp(ts int64, logAppendTime bool) {
	a := v.Attributes() &^ attrLogAppendTime
	if logAppendTime {
		a |= attrLogAppendTime
	}
	v.setAttributes(a)
	binary.BigEndian.PutUint64(v[35:], uint64(ts))
}

// Timestamp is the timestamp of a record of this batch.
func (v View) Timestamp(r Record) int64 {
	if v.Attributes().LogAppendTime() {
		return v.MaxTimestamp()
	}
	return v.BaseTimestamp() + r.TimestampDelta
}

// timeRange is the range of valid timestamps.
func (r *Rules) timeRange() (low, high int64) {
	if r.LogAppendTime {
		return math.MinInt64, math.MaxInt64
	}
	low, high = r.Now-r.BeforeMax, r.Now+r.AfterMax
	if low > r.Now {
		low = math.MinInt64
	}
	if high < r.Now {
		high = math.MaxInt64
	}
	return low, high
}

// stamp corrects the timestamps in the header.
func stamp(v View, r *Rules, w walked) Info {
	info := Info{MaxTimestamp: w.maxTimestamp, OffsetOfMaxTimestamp: w.maxAt, HasConditions: w.conditions}
	if r.LogAppendTime {
		info.MaxTimestamp, info.OffsetOfMaxTimestamp = r.Now, 0
	}
	if r.LogAppendTime || v.Attributes().LogAppendTime() || v.MaxTimestamp() != info.MaxTimestamp {
		v.SetMaxTimestamp(info.MaxTimestamp, r.LogAppendTime)
		v.UpdateCRC()
	}
	return info
}
