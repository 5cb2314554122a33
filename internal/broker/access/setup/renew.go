// SPDX-License-Identifier: Apache-2.0

package setup

import (
	"os"
	"path/filepath"
	"time"

	"gregor/internal/config"
)

// Renew replaces the certificate of a node if it is outdated and this package has made it. A running
// broker reads the new one by itself. After an error the old one is still there.
func (n *Node) Renew(now time.Time) error {
	if !n.ownKeyStore {
		return nil
	}
	dir := filepath.Dir(n.File)
	old, err := os.ReadFile(n.keyStore())
	if err != nil {
		return err
	}
	ca, err := os.ReadFile(filepath.Join(dir, authorityFile))
	if err != nil {
		return err
	}
	cert, err := parseCertificate(string(old))
	if err != nil {
		return nil //nolint:nilerr // the user has replaced it
	}
	authority, err := parseCertificate(string(ca))
	hosts := nodeHosts(n.advertised)
	if err != nil || cert.CheckSignatureFrom(authority) != nil || !outdated(cert, hosts, now) {
		return nil //nolint:nilerr // the user has replaced one of them
	}
	key, err := os.ReadFile(filepath.Join(dir, authorityKeyFile))
	if err != nil {
		return err
	}

	// If the old certificate is not valid yet, either the clock was ahead then or it is behind now.
	// The node cannot tell which, so the new certificate is valid at both times.
	end := now.Add(nodeLife)
	if now.Before(cert.NotBefore) && cert.NotAfter.After(end) {
		end = cert.NotAfter
	}
	newCert, newKey, err := Authority{string(ca), string(key)}.issueUntil(cert.Subject.CommonName, hosts, now, end)
	if err != nil {
		return err
	}
	next := n.keyStore() + ".tmp"
	if err = writeFile(next, newCert+newKey); err == nil {
		err = os.Rename(next, n.keyStore())
	}
	if err != nil {
		_ = os.Remove(next) // it may be incomplete, and has a private key
		return err
	}
	return syncDir(dir)
}

// advertisedHosts are those that clients and other nodes are told to use.
func advertisedHosts(b *config.Broker) (hosts []string) {
	for _, list := range [][]config.Endpoint{b.Advertised, b.AdvertisedControllers} {
		for _, e := range list {
			hosts = append(hosts, e.Host)
		}
	}
	return hosts
}
