// SPDX-License-Identifier: Apache-2.0

package iceberg

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"net/http"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/minio/minio-go/v7/pkg/credentials"

	"gregor/connect"
	"gregor/connect/iceberg/internal/catalog"
	"gregor/connect/iceberg/internal/restcatalog"
	"gregor/connect/internal/remote"
	"gregor/internal/cloudstore/s3"
)

const (
	catalogSetting = "catalog.uri"
	tokenSetting   = "catalog.token"
	clientSetting  = "catalog.oauth2.client.id"
	secretSetting  = "catalog.oauth2.client.secret"
	serviceSetting = "catalog.sigv4.service"
	headersSetting = "catalog.headers"
	vendedSetting  = "catalog.vended.credentials"
	regionSetting  = "catalog.sigv4.region"
)

func catalogSettings() []connect.Setting {
	return inGroup("Catalog", append([]connect.Setting{
		{Name: catalogSetting, Check: restcatalog.CheckURL, Doc: "The address of your REST catalog, without /v1. By default there is none, and the worker serves the tables at /iceberg."},
		{Name: "catalog.warehouse", Doc: "The warehouse to ask that catalog for."},
		{Name: "catalog.prefix", Doc: "What follows /v1 in the catalog's routes, if the catalog does not say so itself. For SeaweedFS, it is the table bucket."},
		{Name: headersSetting, Type: connect.SettingPassword, Check: checkHeaders, Doc: "More headers for the catalog's server, each as Name: value, with vertical bars between them."},
		{Name: vendedSetting, Type: connect.SettingBoolean, Default: "false", Doc: "Ask the catalog for temporary credentials to each table's files in S3 or Azure, and renew them."},
		{Name: tokenSetting, Type: connect.SettingPassword, Doc: "A bearer token."},
		{Name: clientSetting, Doc: "The client's id for OAuth 2."},
		{Name: secretSetting, Type: connect.SettingPassword, Doc: "The client's secret."},
		{Name: "catalog.oauth2.token.url", Check: restcatalog.CheckURL, Doc: "The token endpoint. The default is the catalog's /v1/oauth/tokens."},
		{Name: "catalog.oauth2.scope", Default: "catalog", Doc: "The scope to ask for. Polaris needs PRINCIPAL_ROLE:ALL, or the name of a role in the place of ALL."},
		{Name: serviceSetting, Doc: "Sign requests with the store's AWS credentials for this service, such as glue or s3tables."},
		{Name: regionSetting, Doc: "The region of that service. The default is s3.region, or else AWS_REGION."},
		{Name: "catalog.timeout.ms", Type: connect.SettingInt, Default: "30000", Check: connect.AtLeast(1), Doc: "How long a request to the catalog may take."},
	}, remote.TLSSettings("catalog.")...))
}

func checkHeaders(text string) error {
	_, err := restcatalog.ParseHeaders(text)
	return err
}

func validateCatalog(c connect.Config) error {
	if c.Bool(vendedSetting) && !c.Has(catalogSetting) {
		return connect.InvalidSetting(vendedSetting, "it needs %s", catalogSetting)
	}
	if c.Has(clientSetting) != c.Has(secretSetting) {
		return connect.InvalidSetting(clientSetting, "it and %s must be set together", secretSetting)
	}

	chosen := ""
	for _, login := range []string{tokenSetting, clientSetting, serviceSetting} {
		switch {
		case !c.Has(login):
		case !c.Has(catalogSetting):
			return connect.InvalidSetting(login, "it needs %s", catalogSetting)
		case chosen != "":
			return connect.InvalidSetting(login, "the catalog has one login, and %s is set too", chosen)
		default:
			chosen = login
		}
	}
	return nil
}

// lake is a connector's catalog with its stores. It is safe for concurrent use.
type lake struct {
	config  connect.Config
	access  connect.Access
	catalog catalog.Catalog
	// transport is that of a REST catalog, or nil.
	transport *http.Transport

	mu     sync.Mutex // It is a leaf, and guards stores.
	stores map[storeKey]openedStore
}

// storeKey has a table's location only if the catalog has settings for that table's store.
type storeKey struct{ url, location string }

type openedStore struct {
	catalog.Storage
	// overrides are the settings that came from the catalog.
	overrides connect.Config
}

// openLake sends no request.
func openLake(c connect.Config, access connect.Access) (_ *lake, err error) {
	l := &lake{config: c, access: access, stores: map[storeKey]openedStore{}}
	var home catalog.Storage
	switch url := c.String(warehouseSetting); {
	case c.Bool(vendedSetting) && strings.HasPrefix(url, "s3://"):
		home.Root = url // There are no credentials for the store before there is a table.
	case url != "":
		home, err = l.store(storeKey{url: url}, nil)
		if err != nil {
			return nil, err
		}
	}

	if !c.Has(catalogSetting) {
		l.catalog = catalog.NewDirectory(home, time.Now)
		return l, nil
	}
	l.catalog, err = l.restCatalog(home.Root)
	return l, connect.Permanent(err)
}

func (l *lake) store(key storeKey, overrides connect.Config) (catalog.Storage, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	earlier, known := l.stores[key]
	if known && maps.Equal(earlier.overrides, overrides) {
		return earlier.Storage, nil
	}

	c := maps.Clone(l.config)
	maps.Copy(c, overrides)
	storage, err := openStore(c, l.access, key.url)
	if err == nil {
		earlier.Close()
		l.stores[key] = openedStore{storage, overrides}
	}
	return storage, err
}

// tableStore implements restcatalog.Options.Storage.
func (l *lake) tableStore(location string, ofTable map[string]string) (catalog.Storage, error) {
	url, err := storeURLOf(location)
	if err != nil {
		return catalog.Storage{}, err
	}

	var overrides connect.Config
	switch {
	case strings.HasPrefix(url, "s3://"):
		overrides = s3Overrides(l.config, ofTable)
	case strings.HasPrefix(url, "azure://"):
		overrides = azureOverrides(l.config, ofTable, location)
	}
	if len(overrides) == 0 {
		return l.store(storeKey{url: url}, nil)
	}
	return l.store(storeKey{url, location}, overrides)
}

func (l *lake) restCatalog(root string) (_ catalog.Catalog, err error) {
	c := l.config
	l.transport, err = remote.Transport(l.access, c.Prefixed("catalog."))
	if err != nil {
		return nil, err
	}

	o := restcatalog.Options{
		URI: c.String(catalogSetting), Warehouse: c.String("catalog.warehouse"), Token: c.String(tokenSetting),
		Transport: l.transport, Timeout: c.Millis("catalog.timeout.ms"), Root: root,
		Storage: l.tableStore, Prefix: c.String("catalog.prefix"), Vended: c.Bool(vendedSetting),
	}
	o.Headers, _ = restcatalog.ParseHeaders(c.String(headersSetting)) // The setting has been checked.
	if c.Has(clientSetting) {
		o.OAuth = &restcatalog.OAuth{
			ClientID: c.String(clientSetting), ClientSecret: c.String(secretSetting),
			TokenURL: c.String("catalog.oauth2.token.url"), Scope: c.String("catalog.oauth2.scope"),
		}
	}
	if c.Has(serviceSetting) {
		o.SigV4, err = l.signer()
		if err != nil {
			return nil, err
		}
	}
	return restcatalog.New(o)
}

func (l *lake) signer() (*restcatalog.SigV4, error) {
	c := l.config
	region := cmp.Or(c.String(regionSetting), c.String("s3.region"), os.Getenv("AWS_REGION"))
	if region == "" {
		return nil, connect.InvalidSetting(regionSetting, "it is required with %s", serviceSetting)
	}

	source, err := l.awsCredentials(region)
	if err != nil {
		return nil, err
	}
	keys := func(ctx context.Context) (s3.Keys, error) {
		v, err := source.GetWithContext(&credentials.CredContext{Context: ctx})
		return s3.Keys{ID: v.AccessKeyID, Secret: v.SecretAccessKey, SessionToken: v.SessionToken}, err
	}
	return &restcatalog.SigV4{Service: c.String(serviceSetting), Region: region, Keys: keys}, nil
}

func (l *lake) awsCredentials(region string) (*credentials.Credentials, error) {
	const keySetting = "aws.access.key.id"
	c := l.config
	if c.Has(keySetting) {
		return credentials.NewStaticV4(c.String(keySetting), c.String("aws.secret.access.key"), c.String("aws.session.token")), nil
	}
	if err := checkInherited(l.access, keySetting, "AWS credentials"); err != nil {
		return nil, err
	}

	source, err := s3.InheritedCredentials(c.Bool("aws.role"), region, &http.Transport{DialContext: l.access.DialContext})
	if errors.Is(err, s3.ErrNoKeys) {
		return nil, connect.InvalidSetting(keySetting, "%v; for the role of an instance, a container or a service account, set aws.role=true", err)
	}
	return source, err
}

func (l *lake) close() {
	if l.transport != nil {
		l.transport.CloseIdleConnections()
	}

	l.mu.Lock()
	defer l.mu.Unlock()
	for _, storage := range l.stores {
		storage.Close()
	}
}
