// SPDX-License-Identifier: Apache-2.0

//go:build linux

package main

import (
	"bytes"
	"context"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"math"
	"math/rand/v2"
	"net/http"
	"strconv"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/testing/await"
)

type topic struct {
	name    string
	records int
}

const eventSchema = `{"type":"record","name":"Event","fields":[
	{"name":"id","type":"long"}, {"name":"at","type":{"type":"long","logicalType":"timestamp-millis"}},
	{"name":"customer","type":"int"}, {"name":"amount","type":"double"}, {"name":"paid","type":"boolean"},
	{"name":"country","type":"string"}, {"name":"session","type":"string"}, {"name":"page","type":"string"},
	{"name":"referrer","type":"string"}, {"name":"agent","type":"string"}, {"name":"title","type":"string"},
	{"name":"comment","type":"string"}]}`

// textLengths are those of the fields from page on. With them a value has about 1,000 bytes.
var textLengths = []int{80, 80, 120, 60, 590}

func (c cluster) register(t topic) (id uint32) {
	body := must(json.Marshal(map[string]string{"schema": eventSchema}))
	check(await.Success(await.Limit, func() error {
		response, err := http.Post(c.registry+"/subjects/"+t.name+"-value/versions", "application/json", bytes.NewReader(body))
		if err != nil {
			return err
		}
		defer response.Body.Close()

		var answer struct{ ID uint32 }
		if json.NewDecoder(response.Body).Decode(&answer) != nil || answer.ID == 0 {
			return fmt.Errorf("the registry answers %s", response.Status)
		}
		id = answer.ID
		return nil
	}))
	return id
}

// fill writes records with different keys to four partitions, without compression.
func (c cluster) fill(t topic) {
	ctx := context.Background()
	client := must(kgo.NewClient(kgo.SeedBrokers(c.broker), kgo.DefaultProduceTopic(t.name),
		kgo.ProducerBatchCompression(kgo.NoCompression())))
	defer client.Close()
	must(kadm.NewClient(client).CreateTopic(ctx, 4, 1, nil, t.name))

	random, header := rand.New(rand.NewPCG(1, 1)), binary.BigEndian.AppendUint32([]byte{0}, c.register(t))
	words := make([]string, 5000)
	for i := range words {
		words[i] = strconv.FormatUint(random.Uint64()>>(24+random.IntN(25)), 36) + " "
	}

	for id := range t.records {
		value := appendEvent(append(make([]byte, 0, 1100), header...), id, random, words)
		client.Produce(ctx, kgo.KeySliceRecord([]byte(strconv.Itoa(id)), value), func(_ *kgo.Record, err error) { check(err) })
	}
	check(client.Flush(ctx))
}

// appendEvent writes Avro, whose numbers and lengths are Go's signed varints.
func appendEvent(b []byte, id int, random *rand.Rand, words []string) []byte {
	b = binary.AppendVarint(b, int64(id))
	b = binary.AppendVarint(b, 1_700_000_000_000+int64(id))
	b = binary.AppendVarint(b, random.Int64N(100_000))
	b = binary.LittleEndian.AppendUint64(b, math.Float64bits(float64(random.IntN(100_000))/100))
	b = append(b, byte(random.IntN(2)))
	for _, text := range []string{words[random.IntN(50)], fmt.Sprintf("%016x%016x", random.Uint64(), random.Uint64())} {
		b = append(binary.AppendVarint(b, int64(len(text))), text...)
	}

	for _, length := range textLengths {
		b = binary.AppendVarint(b, int64(length))
		end := len(b) + length
		for len(b) < end {
			b = append(b, words[random.IntN(1+random.IntN(len(words)))]...)
		}
		b = b[:end]
	}
	return b
}
