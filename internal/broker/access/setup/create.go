// SPDX-License-Identifier: Apache-2.0

package setup

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"gregor/internal/base/vfs"
	"gregor/internal/broker/meta"
	"gregor/internal/broker/quorum"
	"gregor/internal/config"
)

// defaultListeners are reachable from this machine only, as those of a node without security.
const defaultListeners = "SASL_SSL://localhost:9092," + nodes + "://localhost:9093"

// create secures the empty data directory of a new node. The last step is a rename, so that a crash
// leaves a directory that counts as empty.
func create(b *config.Broker, o Options) error {
	if err := checkEmpty(b); err != nil {
		return err
	}

	authority, err := NewAuthority(o.Now)
	if err != nil {
		return err
	}
	settings, view, err := newNode(b, o, authority.Certificate)
	if err != nil {
		return err
	}
	cert, key, err := authority.Issue(NodeName(b.NodeID), nodeHosts(advertisedHosts(view)), o.Now)
	if err != nil {
		return err
	}
	password, admin, err := NewUser(Admin)
	if err != nil {
		return err
	}

	dir := filepath.Join(b.LogDirs[0], Dir)
	next := dir + ".tmp"
	if err := errors.Join(os.RemoveAll(next), os.MkdirAll(b.LogDirs[0], 0o755), os.Mkdir(next, 0o700)); err != nil {
		return err
	}

	client := ClientSettings(clientAddress(view), Admin, password, authority.Certificate)
	for name, text := range map[string]string{
		authorityFile:    authority.Certificate,
		authorityKeyFile: authority.Key,
		keyStoreFile:     cert + key,
		serverFile:       format("The settings of this node, made by gregor server --secure. gregor server reads them from here;\n--override and GREGOR_* win over them.", settings),
		adminFile:        format("Properties of a Kafka client that may do everything in this cluster.", client),
	} {
		if err := writeFile(filepath.Join(next, name), text); err != nil {
			return err
		}
	}
	if err := syncDir(next); err != nil {
		return err
	}

	// Before the rename: a secured cluster without its first user would be of no use.
	if err := quorum.WriteUsers(vfs.OS(), metadataLog(b), []meta.ScramRecord{admin}); err != nil {
		return err
	}
	if err := os.Rename(next, dir); err != nil {
		return err
	}
	return syncDir(b.LogDirs[0])
}

func metadataLog(b *config.Broker) string {
	return filepath.Join(b.MetadataLogDir, config.MetadataTopic+"-0")
}

// newNode returns the settings of the node and how they read together with those of the user.
// Listeners that the user has set are kept: the certificate and the client's properties belong to them.
func newNode(b *config.Broker, o Options, authority string) ([]Setting, *config.Broker, error) {
	plain := config.SingleNode()
	delete(plain, "listeners")
	dirs := make([]string, len(b.LogDirs))
	for i, d := range b.LogDirs {
		abs, err := filepath.Abs(d)
		if err != nil {
			return nil, nil, err
		}
		dirs[i] = filepath.ToSlash(abs)
	}
	plain["log.dirs"] = strings.Join(dirs, ",")
	plain["node.id"] = fmt.Sprint(b.NodeID)

	all := func(listeners string) (s []Setting) {
		for _, name := range slices.Sorted(maps.Keys(plain)) {
			s = append(s, Setting{name, plain[name]})
		}
		keyStore := Setting{keyStoreProperty, dirs[0] + "/" + Dir + "/" + keyStoreFile}
		return append(s, NodeSettings(b.NodeID, listeners, authority, keyStore)...)
	}

	preset := map[string]string{}
	for _, s := range all(defaultListeners) {
		preset[s.Name] = s.Value
	}
	loaded, err := config.Load(config.Options{Preset: preset, Environ: o.Environ, Overrides: o.Overrides})
	if err != nil {
		return nil, nil, err
	}

	view := loaded.Broker()
	if !view.IsBroker || !view.IsController || len(view.QuorumVoters) > 1 || len(view.QuorumBootstrap) > 0 {
		return nil, nil, errors.New("--secure begins a cluster of one node, which is both broker and controller; for others, see docs/guide/security.md")
	}
	if !slices.ContainsFunc(view.Advertised, func(e config.Endpoint) bool { return e.Protocol == "SASL_SSL" }) {
		return nil, nil, errors.New("--secure needs a listener with SASL_SSL, such as listeners=" + defaultListeners)
	}

	listeners, _, _ := loaded.Written("listeners")
	settings := all(listeners)
	if advertised, _, ok := loaded.Written("advertised.listeners"); ok {
		settings = append(settings, Setting{"advertised.listeners", advertised})
	}
	return settings, view, nil
}

// clientAddress is where clients log in; "" if the system chooses the port.
func clientAddress(b *config.Broker) string {
	for _, e := range b.Advertised {
		if e.Protocol == "SASL_SSL" && e.Port != 0 {
			return e.Addr()
		}
	}
	return ""
}

// checkEmpty returns an error if the directories have data, which may be that of an open cluster.
func checkEmpty(b *config.Broker) error {
	log := filepath.Clean(metadataLog(b))
	_, formatted, err := quorum.ReadBootstrap(vfs.OS(), log)
	if err != nil {
		return err
	}
	other := ""
	for _, d := range append(slices.Clone(b.LogDirs), b.MetadataLogDir) {
		entries, err := os.ReadDir(d)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		for _, e := range entries {
			path := filepath.Join(d, e.Name())
			switch {
			case e.Name() == "meta.properties", path == log && formatted:
				return fmt.Errorf("%s has the data of a cluster that began without --secure, which is for new ones.\n"+
					"  Begin another cluster with --override log.dirs=DIRECTORY, or see \"An existing node\" in docs/guide/security.md", d)
			case e.Name() == "lost+found", path == log, e.Name() == Dir+".tmp": // of a file system, or of an attempt that was interrupted
			default:
				other = path
			}
		}
	}
	if other != "" {
		return fmt.Errorf("the data directory is not empty: there is %s; choose another one with --override log.dirs=DIRECTORY", other)
	}
	return nil
}

// writeFile writes a file durably that only its owner can read.
func writeFile(path, text string) error {
	f, err := os.OpenFile(path, os.O_CREATE|os.O_TRUNC|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	_, err = f.WriteString(text)
	return errors.Join(err, f.Sync(), f.Close())
}

func syncDir(dir string) error { return vfs.OS().SyncDir(dir) }
