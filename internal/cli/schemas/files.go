// SPDX-License-Identifier: Apache-2.0

package schemas

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"gregor/internal/base/bytesize"
	"gregor/internal/base/textfile"
	"gregor/internal/cli/command"
	"gregor/internal/schema"
	"gregor/internal/schema/registryclient"
	"gregor/internal/service/registry/subjects"
)

// maxSchemaInput leaves room for the largest schema in UTF-16.
const maxSchemaInput = 4 * schema.MaxSize

// readText reads a file, or standard input for "-".
func (c *RegistryConnection) readText(file string) ([]byte, error) {
	in := c.Env.In
	if file != "-" {
		f, err := os.Open(file)
		if err != nil {
			return nil, err
		}
		defer f.Close()
		in = f
	}
	data, err := io.ReadAll(io.LimitReader(in, maxSchemaInput+1))
	if err != nil {
		return nil, err
	}
	if len(data) > maxSchemaInput {
		return nil, fmt.Errorf("%s is larger than %s", file, bytesize.Text(maxSchemaInput))
	}
	data, err = textfile.Decode(data)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	if !utf8.Valid(data) {
		return nil, fmt.Errorf("%s: the text is neither UTF-8 nor UTF-16", file)
	}
	return bytes.ReplaceAll(bytes.ReplaceAll(data, []byte("\r\n"), []byte("\n")), []byte("\r"), []byte("\n")), nil
}

// schemaFile holds the flags that describe the file of a schema.
type schemaFile struct {
	format     string
	references []string
}

func (f *schemaFile) addFlags(cmd *cobra.Command) {
	cmd.Flags().StringVar(&f.format, "type", "", "avro, protobuf or json; by default the file's name and content decide")
	cmd.Flags().StringArrayVar(&f.references, "reference", nil, "a registered schema that this one uses, as NAME=SUBJECT[:VERSION]")
}

func (f *schemaFile) read(c *RegistryConnection, file string) (src schema.Source, err error) {
	text, err := c.readText(file)
	if err != nil {
		return src, err
	}
	bare := schema.WithoutComments(text)
	if src.Format, err = schema.ParseFormat(cmp.Or(f.format, string(guessSchemaFormat(file, bare)))); err != nil {
		return src, command.Usage(err)
	}
	if src.Format != schema.Protobuf {
		text = bare
	}
	for _, flag := range f.references {
		name, subject, ok := strings.Cut(flag, "=")
		if !ok {
			return src, command.Usagef("--reference %q: expected NAME=SUBJECT[:VERSION]", flag)
		}
		ref := schema.Reference{Name: name}
		ref.Subject, ref.Version = SplitVersion(subject)
		src.References = append(src.References, ref)
	}
	src.Text = string(text)
	return src, nil
}

// SplitVersion reads SUBJECT[:VERSION]. A subject may contain colons itself.
func SplitVersion(text string) (subject string, version int) {
	colon := strings.LastIndex(text, ":")
	if version, err := parseSchemaVersion(text[colon+1:]); err == nil && colon > 0 {
		return text[:colon], version
	}
	return text, registryclient.Latest
}

// guessSchemaFormat also looks at the content, because Avro schemas are often saved as .json.
func guessSchemaFormat(file string, text []byte) schema.Format {
	text = bytes.TrimSpace(text)
	var object subjects.Object
	switch extension := strings.ToLower(filepath.Ext(file)); {
	case extension == ".avsc" || extension == ".avro" || bytes.IndexAny(text, `["`) == 0:
		return schema.Avro
	case extension == ".proto" || (extension != ".json" && !bytes.HasPrefix(text, []byte("{"))):
		return schema.Protobuf
	case json.Unmarshal(text, &object) == nil && isAvroType(object):
		return schema.Avro
	}
	return schema.JSON
}

// isAvroType reports whether a JSON object has what only a schema of Avro has.
func isAvroType(object subjects.Object) bool {
	return object["fields"] != nil || slices.Contains([]string{"record", "enum", "fixed", "map"}, object.Text("type"))
}

func schemaRegister(c *RegistryConnection) *cobra.Command {
	var file schemaFile
	cmd := &cobra.Command{Use: "register SUBJECT FILE", Short: "add a schema to a subject", Args: cobra.ExactArgs(2)}
	file.addFlags(cmd)
	normalize := cmd.Flags().Bool("normalize", false, "ignore the order of Protobuf fields when looking for an equal version")
	cmd.RunE = c.withRegistry(func(ctx context.Context, r *registryclient.Client, args []string) error {
		src, err := file.read(c, args[1])
		if err != nil {
			return err
		}
		v, err := r.Register(ctx, args[0], src, *normalize)
		if err == nil && v.Version == 0 { // older registries respond only with the id
			v, err = r.Lookup(ctx, args[0], src, *normalize)
		}
		if err != nil {
			return withRemedy(err)
		}
		return c.PrintResult(schemaRow{
			Subject: v.Subject, Version: v.Version, ID: v.ID, Type: v.Format,
		}, "%s version %d has id %d (%s)", v.Subject, v.Version, v.ID, v.Format)
	})
	return cmd
}

func schemaValidate(c *RegistryConnection) *cobra.Command {
	cmd := &cobra.Command{Use: "validate SUBJECT FILE", Short: "test whether a JSON document is valid for a schema; status 1 if not", Args: cobra.ExactArgs(2)}
	version := cmd.Flags().String("version", "latest", "the version of the subject")
	cmd.RunE = c.withRegistry(func(ctx context.Context, r *registryclient.Client, args []string) error {
		number, err := parseSchemaVersion(*version)
		if err != nil {
			return err
		}
		document, err := c.readText(args[1])
		if err != nil {
			return err
		}
		v, err := r.Version(ctx, args[0], number)
		if err != nil {
			return err
		}
		if _, err := v.FromJSON(document, nil); err != nil {
			return c.printVerdict("valid", false, err.Error())
		}
		return c.printVerdict("valid", true)
	})
	return cmd
}

func (c *RegistryConnection) printVerdict(quality string, ok bool, messages ...string) error {
	result := map[string]any{quality: ok, "messages": append([]string{}, messages...)}
	if ok {
		return c.PrintResult(result, "%s", quality)
	}
	if err := c.PrintResult(result, "not %s:\n  %s", quality, strings.Join(messages, "\n  ")); err != nil {
		return err
	}
	return command.ExitStatus(1)
}
