// SPDX-License-Identifier: Apache-2.0

// wordcount is the program whose compiled size TestProgramDoesNotCompileTheOperators limits.
package main

import (
	"context"
	"log"
	"strings"

	"gregor/streams"
)

func main() {
	t := streams.New("word-count")
	words := streams.FlatMapValues(streams.From[string, string](t, "lines"), strings.Fields)
	streams.GroupBy(words, func(_, word string) string { return word }).Count("counts").ToStream().To("word-counts")
	if err := streams.Run(context.Background(), t, streams.Config{}); err != nil {
		log.Fatal(err)
	}
}
