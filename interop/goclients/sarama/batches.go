// SPDX-License-Identifier: Apache-2.0

package main

import (
	"encoding/base64"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/IBM/sarama"

	. "gregor/interop/goclients/verbs"
)

func batches(a Args) {
	file, err := os.ReadFile(a["file"])
	Must(err)

	for k, codec := range []string{"none", "gzip", "snappy", "lz4", "zstd"} {
		all := strings.Split(string(file), "\n\n")
		if codec == "none" {
			all = all[:a.Num("plain", 0)]
		}
		for _, batch := range all {
			sendBatch(a, codecs[codec], messagesOf(batch, a["topic"], int32(a.Num("partition", 0)+k)))
		}
	}
}

func messagesOf(batch, topic string, partition int32) (messages []*sarama.ProducerMessage) {
	for line := range strings.Lines(batch) {
		fields := strings.Fields(line)
		ms, err := strconv.ParseInt(fields[1], 10, 64)
		Must(err)
		value, err := base64.StdEncoding.DecodeString(fields[2])
		Must(err)

		messages = append(messages, &sarama.ProducerMessage{
			Topic: topic, Partition: partition, Timestamp: time.UnixMilli(ms),
			Key: sarama.StringEncoder(fields[0]), Value: sarama.ByteEncoder(value),
		})
	}
	return messages
}

// sendBatch uses a producer of its own, because Sarama has no call that flushes. It sends once it has all the messages.
func sendBatch(a Args, codec sarama.CompressionCodec, messages []*sarama.ProducerMessage) {
	c := config(a)
	c.Producer.Compression = codec
	c.Producer.Partitioner = sarama.NewManualPartitioner
	c.Producer.MaxMessageBytes = 16 << 20
	c.Producer.Flush.Messages = len(messages)
	c.Producer.Flush.Frequency = time.Minute

	p, err := sarama.NewSyncProducer(a.Seeds(), c)
	Must(err)
	Must(p.SendMessages(messages))
	Must(p.Close())
}
