//go:build interop

// SPDX-License-Identifier: Apache-2.0

package services

import (
	"bytes"
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/bufbuild/protocompile"
	"github.com/twmb/franz-go/pkg/sr"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/types/descriptorpb"

	"gregor/internal/schema"
	"gregor/internal/schema/registryclient"
	"gregor/internal/service/registry/registrytest"
	"gregor/internal/testing/assert"
	"gregor/interop/fixture"
)

const protoRoot = "../registry/proto"

// protoFiles has each file after those that it imports.
var protoFiles = []string{
	"shop/options.proto", "shop/address.proto", "shop/common.proto", "shop/order.proto", "shop/checked.proto",
	"shop/legacy.proto", "shop/group.proto", "shop/edition.proto",
}

// generatedCase is a line of the program's output.
type generatedCase struct {
	Case, Error string
	Data        []byte // a record's value
	Message     string // the full name of its Protobuf message, if the program knows it
	FromFile    bool   // the id is one of the second registry
}

// Confluent's Python serializers register the schemas that they generate, and look them up. The program gets
// the URL of an empty registry, the URL of a registry with the texts of protoFiles, and a file with their descriptors.
func TestGeneratedSchemas(t *testing.T) {
	fixture.LongFormOnly(t)
	t.Parallel()
	empty, fromFiles := registrytest.Start(t), registrytest.Start(t)
	descriptors := filepath.Join(t.TempDir(), "descriptors")
	assert.NoError(t, os.WriteFile(descriptors, registerProtoFiles(t, fromFiles), 0o600))

	var errs bytes.Buffer
	python := fixture.Cache("registry", "python", "bin", "python")
	cmd := exec.CommandContext(t.Context(), python, "../registry/generated.py", empty, fromFiles, descriptors)
	cmd.Stderr = &errs
	out, err := cmd.Output()
	if err != nil || len(out) == 0 {
		t.Errorf("generated.py: %v\n%s", err, &errs)
	}

	clients := map[bool]*registryclient.Client{
		false: assert.Must(registryclient.New(registryclient.Config{URLs: []string{empty}})),
		true:  assert.Must(registryclient.New(registryclient.Config{URLs: []string{fromFiles}})),
	}
	for line := range bytes.Lines(out) {
		var c generatedCase
		assert.NoError(t, json.Unmarshal(line, &c))
		if c.Error != "" {
			t.Errorf("%s: %s", c.Case, c.Error)
			continue
		}

		value, err := clients[c.FromFile].Split(t.Context(), c.Data, nil)
		if err == nil {
			_, err = value.JSON(schema.Plain)
		}
		if err != nil {
			t.Errorf("%s: Gregor cannot read the record: %v", c.Case, err)
		} else if name := value.Name(value.Indexes); c.Message != "" && name != c.Message {
			t.Errorf("%s: Gregor reads the record as a %s", c.Case, name)
		}
	}
	t.Logf("%d cases", bytes.Count(out, []byte("\n")))
}

// registerProtoFiles registers each file as a build does: under its path, and for the topic of that name. It returns the descriptors.
func registerProtoFiles(t *testing.T, address string) []byte {
	sources := &protocompile.SourceResolver{ImportPaths: []string{protoRoot}}
	compiler := protocompile.Compiler{Resolver: protocompile.WithStandardImports(sources)}
	client := registryConnect(t, address)
	var set descriptorpb.FileDescriptorSet
	for _, file := range assert.Must(compiler.Compile(t.Context(), protoFiles...)) {
		descriptor := protodesc.ToFileDescriptorProto(file)
		set.File = append(set.File, descriptor)

		source := sr.Schema{Type: sr.TypeProtobuf, Schema: string(assert.Must(os.ReadFile(filepath.Join(protoRoot, file.Path()))))}
		for _, path := range descriptor.Dependency {
			if !strings.HasPrefix(path, "google/") {
				source.References = append(source.References, sr.SchemaReference{Name: path, Subject: path, Version: 1})
			}
		}
		assert.Must(client.CreateSchema(t.Context(), file.Path(), source))
		assert.Must(client.CreateSchema(t.Context(), file.Path()+"-value", source))
	}
	return assert.Must(proto.Marshal(&set))
}
