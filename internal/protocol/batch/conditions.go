// SPDX-License-Identifier: Apache-2.0

package batch

// The headers of conditional appends are instructions to the leader, and are not stored. Validate
// notices them in its one pass over the records, so that other batches need no second pass.
const (
	ExpectHeader   = "gregor.expect"
	TogetherHeader = "gregor.together"
)

// IsConditionHeader tells whether a header belongs to conditional appends.
func IsConditionHeader(name []byte) bool {
	return string(name) == ExpectHeader || string(name) == TogetherHeader
}

// headers is skipHeaders that also notices conditions.
func (w *walked) headers(b []byte, i int, count int32) int {
	for range count {
		n, j := readVarint(b, i)
		if j < 0 || n < 0 || int(n) > len(b)-j {
			return -1
		}
		if IsConditionHeader(b[j : j+int(n)]) {
			w.conditions = true
		}
		n, j = readVarint(b, j+int(n))
		if j < 0 || int(n) > len(b)-j {
			return -1
		}
		i = j + max(0, int(n))
	}
	return i
}

// atConditionHeader tells whether the next n bytes are the name of such a header.
func (s *stream) atConditionHeader(n int64) bool {
	if s.err != nil || (n != int64(len(ExpectHeader)) && n != int64(len(TogetherHeader))) {
		return false
	}
	name, err := s.in.Peek(int(n))
	if err != nil {
		s.fail(err)
	}
	return IsConditionHeader(name)
}

// WithoutConditions returns a copy of a batch that Validate has returned, without the headers of
// conditional appends. body has the batch's uncompressed records, and level is for the batch's codec.
func (v View) WithoutConditions(body []byte, level int) (View, error) {
	b := Builder{buf: make([]byte, 0, HeaderSize+len(body))}
	b.SetCodec(v.Attributes().Codec(), level)
	b.SetLeaderEpoch(v.LeaderEpoch())
	b.SetProducer(v.ProducerID(), v.ProducerEpoch(), v.BaseSequence())
	b.SetTransactional(v.Attributes().Transactional())
	if v.Attributes().LogAppendTime() {
		b.SetLogAppendTime(v.MaxTimestamp())
	}

	var kept []byte
	records := NewReader(body, v.Count())
	for {
		r, ok, err := records.Next()
		if err != nil {
			return nil, err
		}
		if !ok {
			return b.Bytes()
		}

		kept = kept[:0]
		count := int32(0)
		for name, value := range r.Headers() {
			if !IsConditionHeader(name) {
				kept = appendBytes(appendBytes(kept, name), value)
				count++
			}
		}
		r.headers, r.headerCount = kept, count
		b.AppendRecord(int64(r.OffsetDelta), v.BaseTimestamp()+r.TimestampDelta, r)
	}
}
