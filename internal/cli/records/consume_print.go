// SPDX-License-Identifier: Apache-2.0

package records

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/base/plural"
	"gregor/internal/cli/command"
	"gregor/internal/cli/schemas"
	"gregor/internal/schema"
	"gregor/internal/schema/registryclient"
	"gregor/internal/service/recordtext"
)

// printFlags say which records are printed, and how.
type printFlags struct {
	format, key, filter    string
	keyFormat, valueFormat string
	lines, decode          bool
	period                 *recordtext.Period // nil unless --until is a time
}

// dataFormats are the values of --key-format and --value-format.
var dataFormats = []string{"text", "hex", "integer", "short", "int", "long", "float", "double", "cbor", "msgpack", "xml"}

// readingFormat also takes the formats of gregor produce. A reader sees from the bytes how wide a number is.
func readingFormat(name string) recordtext.Format {
	if number, isNumber := numberFormats[name]; isNumber {
		return number.kind
	}
	return recordtext.Format(name)
}

func (p *printFlags) add(cmd *cobra.Command) {
	f := cmd.Flags()
	f.StringVarP(&p.format, "format", "F", `%v\n`, "how a record is printed")
	f.BoolVar(&p.lines, "jsonl", false, "print JSON Lines with all bytes of each record, which gregor produce --jsonl and the console read")
	f.BoolVar(&p.decode, "decode", false, "print Avro, Protobuf and JSON Schema records as JSON, with the schemas of the registry")
	f.StringVarP(&p.key, "key", "k", "", "print only records with this key; fast if the topic has gregor.keys")
	f.StringVar(&p.filter, "filter", "", "print only records that contain these words, or match an expression such as 'value.total > 100'")
	f.StringVar(&p.keyFormat, "key-format", "", "read keys as text, hex, integer, float, double, cbor, msgpack or xml")
	f.StringVar(&p.valueFormat, "value-format", "", "read values as text, hex, integer, float, double, cbor, msgpack or xml")
	command.CompleteFlag(cmd, "key-format", dataFormats...)
	command.CompleteFlag(cmd, "value-format", dataFormats...)
}

// outputBytes is large because a write to a full pipe costs Go's runtime a change of threads, whatever its size. Records never
// wait for a full buffer: each poll ends with a flush.
const outputBytes = 1 << 20

// printer filters, decodes and prints records. A record that cannot be decoded is printed as its bytes, and makes the
// command fail at its end. A registry that does not respond ends the command before the record that needs it.
type printer struct {
	out         *bufio.Writer
	warnings    io.Writer
	format      recordFormat
	json, lines bool
	decoder     recordtext.Decoder
	filter      *recordtext.Filter     // nil: all records match
	registry    *registryclient.Client // nil without --decode
	text        []byte                 // reused

	suggestDecode bool // at the first record that seems to have a schema
	undecoded     bool // a key or value was not in the expected format
	incomplete    bool // a key or value was printed without some of its fields
	sawHeaderPair bool // a record was left out although it has a word of the filter as a header
	unreadable    int  // records that the filter could not read
}

func (p *printFlags) newPrinter(c *command.Connection) (*printer, error) {
	for _, name := range []string{p.keyFormat, p.valueFormat} {
		if name != "" && !slices.Contains(dataFormats, name) {
			return nil, fmt.Errorf("there is no format %q: use text, hex, integer, float, double, cbor, msgpack or xml, or --decode or --proto for a schema", name)
		}
		if name == string(recordtext.Hex) && (c.JSON || p.lines) {
			return nil, errors.New("JSON has binary data as base64; the format hex applies only to --format")
		}
	}
	format, err := parseFormat(p.format, c.Env.Err)
	if err != nil && !c.JSON { // --json prevails over any format.
		return nil, err
	}
	pr := &printer{out: bufio.NewWriterSize(c.Env.Out, outputBytes), warnings: c.Env.Err, format: format, json: c.JSON, lines: p.lines}
	pr.decoder.KeyFormat = readingFormat(p.keyFormat)
	pr.decoder.ValueFormat = readingFormat(p.valueFormat)
	pr.decoder.OnProblem = pr.reportProblem
	pr.decoder.OnUnknownFields = pr.reportUnknownFields
	isFiltered := p.key != "" || p.filter != ""
	if isFiltered || p.period != nil {
		if pr.filter, err = recordtext.NewFilter(&pr.decoder, p.key, p.filter); err != nil {
			return nil, fmt.Errorf("--filter: %w", err)
		}
		pr.filter.Period, pr.filter.OnHeaderPair = p.period, pr.reportHeaderPair
	}
	pr.suggestDecode = !p.decode && p.valueFormat == "" && (c.Env.Terminal || isFiltered)
	return pr, nil
}

func (p *printer) useRegistry(ctx context.Context, registry *registryclient.Client) {
	p.registry = registry
	p.decoder.UseRegistry(ctx, registry)
}

// registryErr returns why the registry could not be asked.
func (p *printer) registryErr() error {
	if p.decoder.RegistryErr == nil {
		return nil
	}
	return schemas.ExplainRegistryError(p.decoder.RegistryErr)
}

func (p *printer) reportProblem(r *kgo.Record, isKey bool, problem error) {
	if p.undecoded || p.decoder.RegistryErr != nil {
		return
	}
	p.undecoded = true
	fmt.Fprintf(p.warnings, "the %s at offset %d of %s-%d cannot be decoded (--%[1]s-format chooses another format): %[5]s\n",
		partName(isKey), r.Offset, r.Topic, r.Partition, command.WithoutControlCodes(problem.Error()))
}

// reportUnknownFields does not fail the command, because Protobuf lets readers skip such fields.
func (p *printer) reportUnknownFields(r *kgo.Record, isKey bool, fields []string) {
	if p.incomplete {
		return
	}
	p.incomplete = true
	fmt.Fprintf(p.warnings, "the %s at offset %d of %s-%d is printed without fields that its schema lacks (%.200s), "+
		"and later ones may be too; --jsonl keeps all bytes\n", partName(isKey), r.Offset, r.Topic, r.Partition, strings.Join(fields, ", "))
}

// reportHeaderPair warns instead of printing the record, because scripts search values for words such as region=eu.
func (p *printer) reportHeaderPair(r *kgo.Record) {
	if p.sawHeaderPair {
		return
	}
	p.sawHeaderPair = true
	fmt.Fprintf(p.warnings, "warning: NAME=VALUE in --filter does not match a header, so records such as offset %d of %s-%d are left out. "+
		`To search a header, use --filter 'headers["NAME"] == "VALUE"'`+"\n", r.Offset, r.Topic, r.Partition)
}

func partName(isKey bool) string {
	if isKey {
		return "key"
	}
	return "value"
}

func (p *printer) matches(r *kgo.Record) bool {
	if p.suggestDecode {
		if id, _, err := schema.SplitID(r.Value); err == nil && id > 0 {
			p.suggestDecode = false
			fmt.Fprintf(p.warnings, "the values of %s seem to have a schema; --decode reads them as JSON\n", r.Topic)
		}
	}
	return p.filter == nil || p.filter.Match(r)
}

// wasUnreadable tells whether the filter could not read the record of the last call of matches.
func (p *printer) wasUnreadable() bool { return p.filter != nil && p.filter.Unreadable() }

// countUnreadable names the first such record at once, because a command that follows a topic may never end.
func (p *printer) countUnreadable(r *kgo.Record) {
	p.unreadable++
	if p.unreadable == 1 && !p.undecoded && p.decoder.RegistryErr == nil {
		fmt.Fprintf(p.warnings, "warning: --filter names fields, and the record at offset %d of %s-%d is not JSON\n",
			r.Offset, r.Topic, r.Partition)
	}
}

// print writes a record to the buffer if it matches. After an error the record counts as not read.
func (p *printer) print(r *kgo.Record) (printed bool, err error) {
	matches := p.matches(r)
	if p.wasUnreadable() {
		p.countUnreadable(r)
	}
	if !matches {
		return false, p.registryErr()
	}
	switch {
	case p.lines:
		p.text = p.decoder.Line(r)
	case p.json:
		p.text = command.RecordJSON(r, &p.decoder)
	default:
		p.text = p.format.appendRecord(p.text[:0], r, &p.decoder)
	}
	if err := p.registryErr(); err != nil {
		return false, err
	}
	_, err = p.out.Write(p.text)
	return err == nil, err
}

// result is the error with which a command ends that has printed all records.
func (p *printer) result() error {
	if p.unreadable > 0 {
		fmt.Fprintf(p.warnings, "warning: the filter could not read %s, so matches may be missing\n",
			plural.Count(p.unreadable, "record"))
	}
	if p.undecoded {
		return errors.New("some keys or values could not be decoded, and were filtered and printed as their bytes")
	}
	return nil
}
