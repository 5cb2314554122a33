// SPDX-License-Identifier: Apache-2.0

package config

import (
	"cmp"
	"maps"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"gregor/internal/config/jaas"
)

// PathUse says what the files that a setting names are to the node. If the setting's name ends in .url, only a file: URL names
// one, except that a store may be a plain directory.
type PathUse int8

const (
	// NotAPath is the use of all other settings.
	NotAPath PathUse = iota
	// PathData is a directory with records or metadata.
	PathData
	// PathPrivate has secrets that are used as they are, such as tokens.
	PathPrivate
	// PathCredential is a key store, a keytab or the like, which a client uses without revealing it.
	PathCredential
	// PathPublic may be read by anybody, but decides whom the node trusts.
	PathPublic
)

// Files are the files and directories that the settings of a node name, by their PathUse.
type Files struct {
	// Private includes Data.
	Data, Private, Credentials, Public []string
	// Secrets are the keys that the node reads from files of properties, by file.
	Secrets map[string][]string
}

// Files returns the node's own files, in all layers of the settings and in the properties of its links.
func (s *Settings) Files() Files {
	// Only the directories in force count, some of which are defaults or come from the settings of a plugin.
	b := s.Broker()
	f := Files{Private: []string{s.file, s.jaasFile}, Secrets: map[string][]string{}}
	f.Data = append(slices.Clone(b.LogDirs), b.MetadataLogDir, b.Tier.Store.Directory)
	f.Data = slices.AppendSeq(f.Data, maps.Keys(s.homes))

	for src, layer := range s.layers {
		for name, e := range layer {
			if isForConnectors(name) {
				continue
			}
			f.addReferences(s, e.written())

			_, winner, _ := s.raw(name)
			isReplaced := winner != Source(src) || name == "log.dir" || Source(src) == FromShipped
			if !isReplaced || PathUseOf(name) != PathData {
				f.add(name, e.value)
			}
		}
	}

	entries, _ := os.ReadDir(b.Link.SourcesDir) // The links report the error.
	for _, entry := range entries {
		if filepath.Ext(entry.Name()) == ".properties" {
			f.addClient(filepath.Join(b.Link.SourcesDir, entry.Name()))
		}
	}

	return f.sorted()
}

// ClientFiles returns the files that the properties of a client or a service name. Their references must be unresolved.
func ClientFiles(properties map[string]string) Files {
	f := Files{Secrets: map[string][]string{}}
	f.addProperties(properties)
	return f.sorted()
}

func (f *Files) sorted() Files {
	return Files{
		Data: sortedPaths(slices.Clone(f.Data)), Private: sortedPaths(slices.Concat(f.Private, f.Data)),
		Credentials: sortedPaths(f.Credentials), Public: sortedPaths(f.Public), Secrets: f.Secrets,
	}
}

// addClient adds the file of properties of a link, and the files that it names. The file
// itself is listed because it may be a link to another directory.
func (f *Files) addClient(file string) {
	f.Private = append(f.Private, file)

	// A client whose file cannot be read uses no other file.
	text, _ := readAllowed(file, "")
	assignments, _ := ParseProperties(text)
	f.addProperties(Last(assignments))
}

func (f *Files) addProperties(properties map[string]string) {
	var s Settings
	s.layers[FromFile] = map[string]entry{}
	for name, value := range properties {
		s.layers[FromFile][name] = entry{value: value}
	}

	_ = s.resolveProviders() // The client reports a reference that fails.
	for name, e := range s.layers[FromFile] {
		f.add(name, e.value)
		f.addReferences(&s, e.written())
	}
}

// Confidential returns those of the node's files that other users of the machine must not read. The configuration file is
// among them only if it has a secret.
func (s *Settings) Confidential() []string {
	var pairs []string
	for name, e := range s.layers[FromFile] {
		pairs = append(pairs, name+"="+e.written())
	}

	f := s.Files()
	if len(LiteralSecrets(pairs)) == 0 {
		f.Private = slices.DeleteFunc(f.Private, func(path string) bool { return path == s.file })
	}
	return sortedPaths(slices.AppendSeq(slices.Concat(f.Private, f.Credentials), maps.Keys(f.Secrets)))
}

// isForConnectors tells the worker's settings for its connectors from those of its listeners.
func isForConnectors(name string) bool {
	rest, ofWorker := strings.CutPrefix(name, "connect.")
	return ofWorker && !strings.HasPrefix(rest, "ssl.") && !strings.Contains(rest, "listeners.")
}

// PathUseOf returns the declared use of a setting. One without a declaration, such as a plugin's, goes by the end of its name.
func PathUseOf(name string) PathUse {
	if p := Declaration(name); p != nil {
		return p.Path
	}

	endsWith := func(suffixes ...string) bool {
		return slices.ContainsFunc(suffixes, func(suffix string) bool { return strings.HasSuffix(name, suffix) })
	}
	switch {
	case endsWith("keystore.location", "private.key.file"):
		return PathCredential
	case endsWith("assertion.file", "token.endpoint.url"):
		return PathPrivate
	case endsWith("truststore.location", "assertion.template.file", "kerberos.config.file", "jwks.endpoint.url"):
		return PathPublic
	}
	return NotAPath
}

// add notes the files that a setting names, if it does.
func (f *Files) add(name, value string) {
	value = strings.TrimSpace(value)
	if strings.HasSuffix(name, "sasl.jaas.config") {
		f.addLogin(value)
	}

	use, paths := PathUseOf(name), []string{value}
	switch p := Declaration(name); {
	case p != nil && p.Type == List:
		paths = SplitList(value)
	case strings.HasSuffix(name, ".url") && use == PathData:
		store := ObjectStore{URL: value}
		_ = store.splitURL() // An invalid one names no directory.
		paths = []string{store.Directory}
	case strings.HasSuffix(name, ".url"):
		paths = []string{fileOfURL(value)}
	}

	lists := map[PathUse]*[]string{PathData: &f.Data, PathPrivate: &f.Private, PathCredential: &f.Credentials, PathPublic: &f.Public}
	if list := lists[use]; list != nil {
		*list = append(*list, paths...)
	}
}

func (f *Files) addLogin(text string) {
	login, _ := jaas.Parse(text) // An invalid one is not in use.
	f.Public = append(f.Public, login.Text("ssl.truststore.location"))
	for _, option := range []string{"keyTab", "ticketCache", "ssl.keystore.location"} {
		f.Credentials = append(f.Credentials, strings.TrimPrefix(login.Text(option), "FILE:"))
	}
}

func fileOfURL(address string) string {
	u, err := url.Parse(address)
	if err != nil || u.Scheme != "file" {
		return ""
	}
	return cmp.Or(u.Path, u.Opaque)
}

// addReferences notes the files from which config providers read parts of a value.
func (f *Files) addReferences(s *Settings, value string) {
	for _, m := range reference().FindAllStringSubmatch(value, -1) {
		provider, path, key := m[1], m[3], m[4]
		class, _, _ := s.raw("config.providers." + provider + ".class")
		switch {
		case strings.Contains(class.value, "FileConfigProvider") && path != "":
			f.Secrets[path] = append(f.Secrets[path], key)
		case strings.Contains(class.value, "DirectoryConfigProvider"):
			f.Private = append(f.Private, filepath.Join(path, key))
		}
	}
}

func sortedPaths(paths []string) []string {
	paths = slices.DeleteFunc(paths, func(path string) bool { return path == "" })
	slices.Sort(paths)
	return slices.Compact(paths)
}
