// SPDX-License-Identifier: Apache-2.0

package main

import (
	"bufio"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	. "gregor/interop/goclients/verbs"
)

func appendEach(a Args) {
	c := client(a, kgo.DefaultProduceTopic(a["topic"]), kgo.ProducerLinger(a.Timeout()/3), kgo.RecordDeliveryTimeout(a.Timeout()),
		kgo.MetadataMinAge(100*time.Millisecond))
	defer c.Close()

	for in := bufio.NewScanner(os.Stdin); in.Scan(); {
		records := recordsOf(a["key"], in.Text())
		err := c.ProduceSync(context.Background(), records...).FirstErr()
		switch {
		case err == nil:
			Out(map[string]any{"step": "written", "o": records[0].Offset})
		case errors.Is(err, kerr.InvalidUpdateVersion):
			Out(map[string]any{"step": "conflict", "error": err.Error()})
		case errors.Is(err, kerr.InvalidRecord):
			Out(map[string]any{"step": "misuse", "error": err.Error()})
		default:
			Out(map[string]any{"step": "unknown", "error": err.Error()})
		}
	}
}

func recordsOf(key, line string) (records []*kgo.Record) {
	expected, text, _ := strings.Cut(line, " ")
	values := strings.Split(text, "|")
	headers := []kgo.RecordHeader{{Key: "gregor.expect", Value: []byte(expected)}}
	if len(values) > 1 {
		headers = append(headers, kgo.RecordHeader{Key: "gregor.together", Value: fmt.Appendf(nil, "%s/%d", rand.Text(), len(values))})
	}

	for _, value := range values {
		records = append(records, &kgo.Record{Key: []byte(key), Value: []byte(value), Headers: headers})
	}
	return records
}
