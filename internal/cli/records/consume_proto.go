// SPDX-License-Identifier: Apache-2.0

package records

import (
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"gregor/internal/cli/command"
	"gregor/internal/cli/schemas"
	"gregor/internal/schema"
	"gregor/internal/service/recordtext"
)

// protoFlags read Protobuf with a file instead of a registry.
type protoFlags struct {
	file, message, keyMessage string
	importDirs                []string
}

func (p *protoFlags) add(cmd *cobra.Command) {
	f := cmd.Flags()
	f.StringVar(&p.file, "proto", "", "print Protobuf values as JSON, with this .proto file instead of a registry")
	f.StringVar(&p.message, "message", "", "with --proto, the message of the values; needed if the file has several")
	f.StringVar(&p.keyMessage, "key-message", "", "with --proto, the message of the keys; without this flag, keys are not decoded")
	f.StringArrayVarP(&p.importDirs, "proto-path", "I", nil, "directory with the imports of --proto; may be repeated; by default, the file's directory and the current one")
	_ = cmd.MarkFlagFilename("proto", "proto")
	_ = cmd.MarkFlagDirname("proto-path")
}

func (p *protoFlags) check(cmd *cobra.Command) error {
	if err := command.CheckNotEmpty(cmd, "proto", "message", "key-message"); err != nil {
		return err
	}
	if p.file == "" && (p.message != "" || p.keyMessage != "" || p.importDirs != nil) {
		return errors.New("--message, --key-message and --proto-path need --proto")
	}
	exclusions := [][]string{{"proto", "decode", "registry"}, {"key-message", "key-format"}, {"message", "value-format"}}
	if p.keyMessage == "" {
		exclusions = append(exclusions, []string{"proto", "value-format"})
	}
	return command.CheckExclusions(cmd, exclusions)
}

// load gives the messages to a printer.
func (p *protoFlags) load(c *schemas.RegistryConnection, to *printer) error {
	if p.file == "" {
		return nil
	}
	file, err := c.ReadProto(p.file, p.importDirs)
	if err != nil {
		return err
	}

	to.suggestDecode = false
	d := &to.decoder
	if p.keyMessage != "" {
		d.KeyFormat = recordtext.Protobuf
		if d.KeyMessage, err = findMessage(file, p.keyMessage); err != nil {
			return command.Usagef("--key-message: %w", err)
		}
	}
	if d.ValueFormat == recordtext.Auto {
		d.ValueFormat = recordtext.Protobuf
		if d.ValueMessage, err = findMessage(file, p.message); err != nil {
			return command.Usagef("--message: %w", err)
		}
	}
	return nil
}

// findMessage never guesses among several messages, because the wrong one often decodes without an error.
func findMessage(file *schema.Schema, name string) (recordtext.Message, error) {
	var names []string
	for i := range file.File().Messages().Len() {
		names = append(names, file.Name([]int{i}))
	}
	switch {
	case len(names) == 0:
		return recordtext.Message{}, errors.New("the file of --proto declares no message")
	case name == "" && len(names) > 1:
		return recordtext.Message{}, fmt.Errorf("choose one of %.500s", strings.Join(names, ", "))
	case name == "":
		name = names[0]
	}

	message, err := file.MessageNamed(name)
	if err != nil {
		return recordtext.Message{}, err
	}
	return recordtext.Message{File: file, Indexes: schema.Indexes(message)}, nil
}
