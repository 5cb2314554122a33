// SPDX-License-Identifier: Apache-2.0

// Package container turns the variables and mounted files of a container into a server.properties, as the images
// apache/kafka, confluentinc/cp-kafka and bitnami/kafka do: a compose file for one of them configures Gregor too.
//
// It decides and does not act: the command `gregor container` reads and writes the files.
package container

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"strings"

	"gregor/internal/base/textfile"
	"gregor/internal/config"
)

// DefaultClusterID is the id of a new cluster when CLUSTER_ID is not set, the same as in apache/kafka.
const DefaultClusterID = "5L6g3nShT-eMCtK--X86sw"

// SecretsDir is where key stores and the files with their passwords are mounted.
const SecretsDir = "/etc/kafka/secrets"

// Input is what a container is started with.
type Input struct {
	Environ      []string // Each is NAME=value, and later ones win.
	Hostname     string
	MountedFile  string // The path of the user's server.properties, which may be missing.
	DefaultsFile string // The path of the one for a node that nothing places in a cluster.
	ReadFile     func(path string) ([]byte, error)
	Writable     func(dir string) bool
}

// Settings is what the container asks for.
type Settings struct {
	File        []byte // The server.properties.
	ClusterID   string
	FormatFlags []string    // The flags of kafka-storage that say how the quorum begins.
	Users       []ScramUser // The users that a new cluster begins with.
	ZooKeeper   *ZooKeeper  // It is set if the node was configured for ZooKeeper.
	Notes       []string    // Lines for the log, on what was ignored or decided.

	mounts     mounts
	choseDir   bool   // No setting names the log directory.
	unwritable string // The volume that the node would have chosen if it could write there, or "".
}

// node is the state of Read. Each step sees the values of the steps before it.
type node struct {
	Input
	Settings
	env         map[string]string
	values      map[string]string
	mounted     map[string]string
	mountedText []byte
	bitnami     bool
	// hasGeneratedID is set for a broker with ZooKeeper that no setting gives an id.
	hasGeneratedID bool
}

// Read decides how the node of a container runs.
func Read(in Input) (Settings, error) {
	n := &node{Input: in, Settings: ReadVolumes(in.ReadFile), env: map[string]string{}, values: map[string]string{}}
	for _, line := range in.Environ {
		name, value, _ := strings.Cut(line, "=")
		n.env[name] = value
	}

	for _, step := range []func() error{
		n.readMounted, n.renameBitnamiVariables, n.readVariables, n.replaceZooKeeper, n.completeRoles, n.beginQuorum,
		n.bitnamiTLS, n.readLogins, n.chooseStorage,
	} {
		if err := step(); err != nil {
			return Settings{}, err
		}
	}

	n.File = n.serverProperties()
	return n.Settings, nil
}

func (n *node) readMounted() error {
	path := n.MountedFile
	if own := n.bitnamiFile("server.properties"); own != "" && !n.exists(path) {
		path = own
	}

	var err error
	n.mountedText, n.mounted, err = n.readProperties(path)
	maps.Copy(n.values, n.mounted)
	return err
}

// readProperties reads a missing file as an empty one.
func (n *node) readProperties(path string) (text []byte, values map[string]string, err error) {
	data, err := n.ReadFile(path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, nil, err
	}

	assignments, err := config.ParseProperties(data)
	if err != nil {
		return nil, nil, fmt.Errorf("%s: %w", path, err)
	}
	text, err = textfile.Decode(data)
	return text, config.Last(assignments), err
}

// serverProperties begins with the mounted file unless a property of it was removed, so that messages have its line numbers.
func (n *node) serverProperties() []byte {
	changed := maps.Clone(n.values)
	for name, mounted := range n.mounted {
		value, kept := n.values[name]
		if !kept {
			return config.FormatProperties(n.values)
		}
		if value == mounted {
			delete(changed, name)
		}
	}
	return slices.Concat(n.mountedText, []byte("\n\n"), config.FormatProperties(changed))
}

func (n *node) get(name string) string { return strings.TrimSpace(n.values[name]) }

func (n *node) list(name string) []string { return config.SplitList(n.get(name)) }

func (n *node) hasAny(names ...string) bool {
	return slices.ContainsFunc(names, func(name string) bool { return n.get(name) != "" })
}

func (n *node) setDefault(name, value string) {
	if n.get(name) == "" && value != "" {
		n.values[name] = value
	}
}

// exists is also true of a directory, and of a file that cannot be read, whose reader then reports why.
func (n *node) exists(path string) bool {
	_, err := n.ReadFile(path)
	return !errors.Is(err, fs.ErrNotExist)
}

func (n *node) notef(format string, args ...any) {
	n.Notes = append(n.Notes, fmt.Sprintf(format, args...))
}
