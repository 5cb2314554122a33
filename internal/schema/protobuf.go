// SPDX-License-Identifier: Apache-2.0

package schema

import (
	"cmp"
	"context"
	"encoding/base64"
	"fmt"
	"iter"
	"slices"
	"strings"
	"text/scanner"

	"github.com/bufbuild/protocompile"
	"github.com/bufbuild/protocompile/linker"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"

	"gregor/internal/schema/protobuf"
)

// mainFile is the name of a schema's own file, which Confluent's clients expect in a descriptor.
const mainFile = "default"

type protobufCodec struct {
	file  linker.File
	types *protobuf.Types
	// needsPrinting is set if protoc does not compile the schema's text, but would compile its printed declarations.
	needsPrinting bool
	// leftOut describes the imports and options of the text that file lacks.
	leftOut []string
}

func parseProtobuf(text string, imports []imported) (*protobufCodec, error) {
	texts := textsByName(imports)
	texts[mainFile] = text
	find := func(path string) (protocompile.SearchResult, error) {
		return protobufFile(path, cmp.Or(texts[path], builtInImport(path)))
	}
	file, err := compileProtobuf(find)
	if err == nil {
		return newProtobufCodec(file, decodeDescriptor(text) != nil)
	}
	// Java's dialect comes second, because a valid file may define Confluent's options itself.
	c, dialectErr := parseJavaDialect(texts, find)
	if c == nil && dialectErr == nil {
		return nil, err
	}
	return c, dialectErr
}

func compileProtobuf(find protocompile.ResolverFunc) (linker.File, error) {
	compiler := protocompile.Compiler{Resolver: protocompile.WithStandardImports(find), MaxParallelism: 1}
	files, err := compiler.Compile(context.Background(), mainFile)
	if err != nil {
		if rest, ok := strings.CutPrefix(err.Error(), mainFile+":"); ok && !strings.HasPrefix(rest, " ") {
			err = fmt.Errorf("line %.1000s", rest)
		}
		return nil, err
	}
	return files[0], nil
}

// newProtobufCodec checks a file that was given as a descriptor. The compiler
// trusts those, and the methods of its result panic if one is damaged.
func newProtobufCodec(file linker.File, fromDescriptor bool) (c *protobufCodec, err error) {
	defer func() {
		if cause := recover(); cause != nil {
			c, err = nil, fmt.Errorf("invalid file descriptor: %v", cause)
		}
	}()
	if fromDescriptor {
		if _, err := protodesc.NewFile(protodesc.ToFileDescriptorProto(file), linker.ResolverFromFile(file)); err != nil {
			return nil, err
		}
	}
	return &protobufCodec{file: file, types: protobuf.NewTypes(file), needsPrinting: fromDescriptor}, nil
}

// resolver finds the types that are visible in the file. It may be used by several goroutines.
func (c *protobufCodec) resolver() linker.Resolver {
	// The compiler records each use of an import in a map without a lock, but only in a file of its own Go type.
	return linker.ResolverFromFile(struct{ linker.File }{c.file})
}

func errNoImport(path string) error {
	return fmt.Errorf("import %q is not among the schema's references; files are never loaded", path)
}

func protobufFile(path, text string) (result protocompile.SearchResult, err error) {
	if text == "" {
		return result, errNoImport(path)
	}
	result.Proto = decodeDescriptor(text)
	if result.Proto != nil {
		result.Proto.Name = &path
		addJSONNames(result.Proto.Extension, result.Proto.MessageType)
		return result, nil
	}
	depth := 0
	for token := range protobufTokens(text) {
		switch token {
		case "{", "[", "<":
			depth++
			if depth > maxDepth {
				return result, errTooDeep
			}
		case "}", "]", ">":
			depth = max(depth-1, 0)
		}
	}
	result.Source = strings.NewReader(text)
	return result, nil
}

// decodeDescriptor reads a file descriptor in base64, which clients other than
// Java's send instead of text. It returns nil for anything else.
func decodeDescriptor(text string) *descriptorpb.FileDescriptorProto {
	file := new(descriptorpb.FileDescriptorProto)
	b, err := base64.StdEncoding.DecodeString(text)
	if err != nil {
		return nil
	}
	err = proto.UnmarshalOptions{RecursionLimit: maxDepth}.Unmarshal(b, file)
	if err != nil || len(file.ProtoReflect().GetUnknown()) > 0 {
		return nil
	}
	return file
}

// addJSONNames adds the default names, which Python's descriptors omit and the compiler needs.
func addJSONNames(fields []*descriptorpb.FieldDescriptorProto, messages []*descriptorpb.DescriptorProto) {
	for _, f := range fields {
		f.JsonName = new(cmp.Or(f.GetJsonName(), camelCase(f.GetName())))
	}
	for _, m := range messages {
		addJSONNames(slices.Concat(m.Field, m.Extension), m.NestedType)
	}
}

// protobufTokens yields the text without spaces and comments.
func protobufTokens(text string) iter.Seq[string] {
	return func(yield func(string) bool) {
		var s scanner.Scanner
		s.Init(strings.NewReader(text))
		s.Mode &^= scanner.ScanRawStrings
		// The compiler reports the errors.
		s.Error = func(*scanner.Scanner, string) {}
		for s.Scan() != scanner.EOF {
			if !yield(s.TokenText()) {
				return
			}
		}
	}
}

// each iterates over a list of package protoreflect.
func each[T any](list interface {
	Len() int
	Get(int) T
}) iter.Seq[T] {
	return func(yield func(T) bool) {
		for i := range list.Len() {
			if !yield(list.Get(i)) {
				return
			}
		}
	}
}

// File returns the compiled Protobuf file, or nil for another format.
func (s *Schema) File() protoreflect.FileDescriptor {
	if c, ok := s.codec.(*protobufCodec); ok {
		return c.file
	}
	return nil
}

// Message returns a message of a Protobuf file.
func (s *Schema) Message(indexes []int) (protoreflect.MessageDescriptor, error) {
	if c, ok := s.codec.(*protobufCodec); ok {
		return c.message(indexes)
	}
	return nil, fmt.Errorf("a schema of type %s has no messages", s.Format)
}

// Indexes returns the position of a message in its file.
func Indexes(message protoreflect.MessageDescriptor) []int {
	if parent, ok := message.Parent().(protoreflect.MessageDescriptor); ok {
		return append(Indexes(parent), message.Index())
	}
	return []int{message.Index()}
}

func (c *protobufCodec) message(indexes []int) (message protoreflect.MessageDescriptor, err error) {
	if len(indexes) == 0 {
		indexes = []int{0}
	}
	list := c.file.Messages()
	for _, i := range indexes {
		if i < 0 || i >= list.Len() {
			return nil, fmt.Errorf("the schema has no message with the indexes %v", slices.Clone(indexes))
		}
		message = list.Get(i)
		// No record is a map's entry, so the client has counted only the declared messages.
		if message.IsMapEntry() {
			declared := slices.DeleteFunc(slices.Collect(each(list)), protoreflect.MessageDescriptor.IsMapEntry)
			if i >= len(declared) {
				return nil, fmt.Errorf("the indexes %v lead to the entry of a map, and not to a message", slices.Clone(indexes))
			}
			message = declared[i]
		}
		list = message.Messages()
	}
	return message, nil
}

func (c *protobufCodec) name(indexes []int) string {
	if message, err := c.message(indexes); err == nil {
		return string(message.FullName())
	}
	return ""
}
