// SPDX-License-Identifier: Apache-2.0

package iceberg

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"os"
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
	regionSetting  = "catalog.sigv4.region"
)

func catalogSettings() []connect.Setting {
	return inGroup("Catalog", append([]connect.Setting{
		{Name: catalogSetting, Check: restcatalog.CheckURL, Doc: "The address of your REST catalog, without /v1. By default there is none, and the worker serves the tables at /iceberg."},
		{Name: "catalog.warehouse", Doc: "The warehouse to ask that catalog for."},
		{Name: tokenSetting, Type: connect.SettingPassword, Doc: "A bearer token."},
		{Name: clientSetting, Doc: "The client's id for OAuth 2."},
		{Name: secretSetting, Type: connect.SettingPassword, Doc: "The client's secret."},
		{Name: "catalog.oauth2.token.url", Check: restcatalog.CheckURL, Doc: "The token endpoint. The default is the catalog's /v1/oauth/tokens."},
		{Name: "catalog.oauth2.scope", Default: "catalog", Doc: "The scope to ask for."},
		{Name: serviceSetting, Doc: "Sign requests with the store's AWS credentials for this service, such as glue or s3tables."},
		{Name: regionSetting, Doc: "The region of that service. The default is s3.region, or else AWS_REGION."},
		{Name: "catalog.timeout.ms", Type: connect.SettingInt, Default: "30000", Check: connect.AtLeast(1), Doc: "How long a request to the catalog may take."},
	}, remote.TLSSettings("catalog.")...))
}

func validateCatalog(c connect.Config) error {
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
	stores map[string]catalog.Storage
}

// openLake sends no request.
func openLake(c connect.Config, access connect.Access) (_ *lake, err error) {
	l := &lake{config: c, access: access, stores: map[string]catalog.Storage{}}
	var home catalog.Storage
	if c.Has(warehouseSetting) {
		home, err = l.store(c.String(warehouseSetting))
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

func (l *lake) store(url string) (catalog.Storage, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if storage, known := l.stores[url]; known {
		return storage, nil
	}

	storage, err := openStore(l.config, l.access, url)
	if err == nil {
		l.stores[url] = storage
	}
	return storage, err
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
		Storage: func(location string) (catalog.Storage, error) {
			url, err := storeURLOf(location)
			if err != nil {
				return catalog.Storage{}, err
			}
			return l.store(url)
		},
	}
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
