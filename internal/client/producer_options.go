// SPDX-License-Identifier: Apache-2.0

package client

import (
	"fmt"
	"io"
	"math"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// Java's defaults where the translation needs them.
const (
	batchSizeDefault   = 16_384
	requestSizeDefault = 1 << 20
	deliveryDefault    = 120_000
)

// ProducerOptions translates producer configurations, for records of which the
// largest takes that many bytes as a batch (see BatchSize); 0 where batch.size
// is enough or a Sender takes the others. The client creates no topics: a Producer does that.
//
// franz-go counts delivery.timeout.ms from a record's timestamp. A caller that sets timestamps must add
// kgo.RecordDeliveryTimeout(0) and bound the wait itself, or old records fail at once.
func (p Properties) ProducerOptions(warnings io.Writer, largest int) ([]kgo.Opt, error) {
	opts, err := p.Options(warnings)
	if err != nil {
		return nil, err
	}
	bad := func(name string) error {
		return fmt.Errorf("Invalid value %s for configuration %s", p[name], name)
	}
	acks := map[string]kgo.Acks{
		"": kgo.AllISRAcks(), "all": kgo.AllISRAcks(), "-1": kgo.AllISRAcks(), "1": kgo.LeaderAck(), "0": kgo.NoAck(),
	}
	a, ok := acks[strings.TrimSpace(p["acks"])]
	if !ok {
		return nil, bad("acks")
	}
	add := func(o ...kgo.Opt) { opts = append(opts, o...) }
	add(kgo.RequiredAcks(a), kgo.RecordPartitioner(kgo.UniformBytesPartitioner(64<<10, true, true, nil)))
	txn, idempotent := p["transactional.id"], true
	switch idem := strings.ToLower(p["enable.idempotence"]); {
	case txn != "":
		add(kgo.TransactionalID(txn), kgo.TransactionTimeout(time.Minute)) // Java's default
	case idem == "false" || (idem == "" && a != kgo.AllISRAcks()):
		idempotent = false
		add(kgo.DisableIdempotentWrite())
	case a != kgo.AllISRAcks():
		return nil, fmt.Errorf("Must set acks to all in order to use the idempotent producer. Otherwise we cannot guarantee idempotence.")
	}
	codec, err := compression(p["compression.type"])
	if err != nil {
		return nil, err
	}
	add(kgo.ProducerBatchCompression(codec))
	var (
		batch    int64 = batchSizeDefault
		request  int64 = requestSizeDefault
		linger   int64
		timeout  int64 = 30_000
		delivery int64 = deliveryDefault
		inFlight int64 = 5
	)
	keep := func(to *int64) func(int64) { return func(v int64) { *to = v } }
	err = p.apply([]setting{
		{"batch.size", 0, anyInt, keep(&batch)},
		{"max.request.size", 0, anyInt, keep(&request)},
		{"linger.ms", 0, anyLng, keep(&linger)},
		{"request.timeout.ms", 0, anyInt, keep(&timeout)},
		{"delivery.timeout.ms", 0, anyInt, keep(&delivery)},
		{"retries", 0, anyInt, func(v int64) {
			if txn == "" && v < 1<<30 {
				add(kgo.RecordRetries(int(v)))
			}
		}},
		{"buffer.memory", 0, anyLng, func(v int64) { add(kgo.MaxBufferedBytes(int(max(v, 1))), kgo.MaxBufferedRecords(1<<20)) }},
		{"max.block.ms", 0, anyLng, func(v int64) { add(kgo.UnknownTopicRetries(int(max(4, v/250)))) }},
		{"max.in.flight.requests.per.connection", 1, anyInt, func(v int64) {
			inFlight = v
			if !idempotent { // An idempotent producer has five, the most that Java allows.
				add(kgo.MaxProduceRequestsInflightPerBroker(int(v)))
			}
		}},
		{"transaction.timeout.ms", math.MinInt32, anyInt, func(v int64) {
			if txn != "" { // Differs from Kafka: the client refuses a value below 1, which Java's leaves to the broker to refuse.
				add(kgo.TransactionTimeout(time.Duration(v) * time.Millisecond))
			}
		}},
	})
	if err != nil {
		return nil, err
	}
	if idempotent && inFlight > 5 {
		return nil, fmt.Errorf("To use the idempotent producer, max.in.flight.requests.per.connection must be set to at most 5. Current value is %d.", inFlight)
	}
	least := min(min(linger, anyInt)+timeout, anyInt)
	if delivery < least {
		if _, set := p["delivery.timeout.ms"]; set {
			return nil, fmt.Errorf("delivery.timeout.ms should be equal to or larger than linger.ms + request.timeout.ms")
		}
		delivery = least
	}
	add(kgo.ProducerLinger(millisBetween(linger, 0, lingerMost)),
		kgo.ProduceRequestTimeout(millisBetween(timeout, timeoutLeast, anyInt*time.Millisecond)),
		kgo.RecordDeliveryTimeout(millisBetween(delivery, deliveryLeast, anyInt*time.Millisecond)))
	add(batchLimits(int(min(max(batch, min(int64(largest), request), batchLeast), batchMost-writeMargin)))...)
	return opts, nil
}

// ProducerNumber is a setting that ProducerOptions checked; Java's default where it is not
// given.
func (p Properties) ProducerNumber(name string) int64 {
	n, err := p.Integer(name, map[string]int64{
		"batch.size": batchSizeDefault, "max.request.size": requestSizeDefault, "delivery.timeout.ms": deliveryDefault,
		"max.block.ms": 60_000,
	}[name])
	if err != nil {
		return 0
	}
	return n
}

// SenderLimits returns the limits of a Sender with these properties.
func (p Properties) SenderLimits() Limits {
	return Limits{
		Batch: int(p.ProducerNumber("batch.size")), Record: int(p.ProducerNumber("max.request.size")),
		Delivery: p.DeliveryTimeout(), CreateTopics: true,
	}
}

// DeliveryTimeout bounds how long a tool waits for acknowledgements.
func (p Properties) DeliveryTimeout() time.Duration {
	oneAttempt := min(p.ProducerNumber("linger.ms"), anyInt) + p.ProducerNumber("request.timeout.ms")
	millis := max(p.ProducerNumber("delivery.timeout.ms"), oneAttempt, deliveryLeast.Milliseconds())
	return time.Duration(millis) * time.Millisecond
}

func compression(name string) (kgo.CompressionCodec, error) {
	switch strings.ToLower(name) {
	case "", "none":
		return kgo.NoCompression(), nil
	case "gzip":
		return kgo.GzipCompression(), nil
	case "snappy":
		return kgo.SnappyCompression(), nil
	case "lz4":
		return kgo.Lz4Compression(), nil
	case "zstd":
		return kgo.ZstdCompression(), nil
	}
	return kgo.NoCompression(), fmt.Errorf("Invalid value %s for configuration compression.type: String must be one of: none, gzip, snappy, lz4, zstd", name)
}
