// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"context"
	"strconv"
	"strings"

	"gregor/internal/cli/kafka/dump"
	"gregor/internal/cli/kafka/java"
)

func runDumpLog(_ context.Context, e *Env, args []string) error {
	o := java.NewOptions("Prints what is in the files of a log: .log, .index, .timeindex, .snapshot, .txnindex and .checkpoint.")
	show := o.Flag("print-data-log", "Print records with their keys and values; implied by every decoder.")
	verify := o.Flag("verify-index-only", "Check indexes against their log and print only what is wrong.")
	sanity := o.Flag("index-sanity-check", "Check indexes as a broker does when it starts.")
	files := o.Text("files", "file1, file2, ...", "REQUIRED: the files, with commas between.")
	maxMessage := o.Integer("max-message-size", "size", "Size of the largest batch.").Default(strconv.Itoa(dump.DefaultMaxBatchSize))
	maxBytes := o.Integer("max-bytes", "size", "How much of each .log to read.").Default(strconv.Itoa(dump.DefaultMaxBytes))
	deep := o.Flag("deep-iteration", "Print records, not only batches.")
	valueClass := o.Text("value-decoder-class", "", "Decoder of values; only Kafka's own are known.").Default("org.apache.kafka.tools.api.StringDecoder").OptionalValue()
	keyClass := o.Text("key-decoder-class", "", "Decoder of keys; only Kafka's own are known.").Default("org.apache.kafka.tools.api.StringDecoder").OptionalValue()
	offsets := o.Flag("offsets-decoder", "The files are of __consumer_offsets.")
	txns := o.Flag("transaction-log-decoder", "The files are of __transaction_state.")
	metadata := o.Flag("cluster-metadata-decoder", "The files are of __cluster_metadata.")
	remote := o.Flag("remote-log-metadata-decoder", "The files are of the remote log metadata topic.")
	share := o.Flag("share-group-state-decoder", "The files are of __share_group_state.")
	noMeta := o.Flag("skip-record-metadata", "Print records without offsets, times and sizes.")

	if err := o.StartTersely(e.Out, args, files); err != nil {
		return err
	}

	what := dump.Options{
		Records: deep.Given, SkipMetadata: noMeta.Given, VerifyIndexOnly: verify.Given, SanityCheck: sanity.Given,
		MaxBytes: maxBytes.Int(), MaxBatchSize: maxMessage.Int(),
	}
	var err error
	switch {
	case offsets.Given:
		what.Decode = dump.DecodeOffsets
	case metadata.Given:
		what.IsMetadata = true
	case txns.Given:
		what.Decode = dump.DecodeTransactions
	case share.Given:
		what.Decode = dump.DecodeShareState
	case remote.Given:
		return java.Failf("records of this kind are not written by any broker of this release, and so are not decoded")
	case java.CountGiven(show, keyClass, valueClass) > 0:
		what.Decode, err = dump.ClassDecoder(keyClass.Value(), valueClass.Value())
	}
	if err != nil {
		return err
	}

	if err := dump.Files(e.Out, e.Err, what, strings.Split(files.Value(), ",")...); err != nil {
		return java.Failf("%s", err)
	}
	return nil
}
