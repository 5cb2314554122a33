// SPDX-License-Identifier: Apache-2.0

package config

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"path"
	"slices"
	"strings"
	"time"

	"gregor/internal/base/lazyregexp"
)

// TierStorePrefix begins the names of the settings of the store for tiered topics. Other stores have the same settings
// after other prefixes.
const TierStorePrefix = "gregor.tier."

// StoreService is the scheme of a store's URL. A directory has none.
type StoreService string

// The services that keep objects.
const (
	ServiceS3     StoreService = "s3"
	ServiceAzure  StoreService = "azure"
	ServiceGoogle StoreService = "gs"
)

// ObjectStore says where objects are kept: in Directory, or in Bucket below Prefix. Without a store URL is "".
type ObjectStore struct {
	// SettingPrefix begins the names of the settings from which the store was read.
	SettingPrefix string

	URL            string
	Directory      string
	Service        StoreService
	Bucket, Prefix string // Prefix is "" or ends with a slash
	Timeout        time.Duration

	Endpoint, Region string
	PathStyle        *bool // nil: it depends on the store
	PartBytes        int
	CannedACL        string
	Truststore       string

	AccessKey               string
	SecretKey, SessionToken Secret
	Role                    bool
	// RoleAsLastResort uses the role if no key is found, as the default provider of Amazon's SDK does.
	RoleAsLastResort bool

	Azure AzureAccount

	Encryption, KMSKey string
	CustomerKey        Secret

	Proxy, ProxyUser string
	ProxyPassword    Secret
}

// AzureAccount is a storage account with exactly one kind of credentials.
type AzureAccount struct {
	Name                            string
	Key, SASToken, ConnectionString Secret
	Identity                        bool
}

// credentials counts the kinds of credentials that are set.
func (a *AzureAccount) credentials() (n int) {
	for _, set := range []bool{!a.Key.Empty(), !a.SASToken.Empty(), !a.ConnectionString.Empty(), a.Identity} {
		if set {
			n++
		}
	}
	return n
}

// Setting returns the full name of one of the store's settings, such as "url", for messages.
func (s *ObjectStore) Setting(short string) string { return s.SettingPrefix + short }

// storeRows returns the properties of a further store, whose names begin with prefix.
func storeRows(prefix, urlDoc string) (rows []Property) {
	for _, row := range tierRows {
		short, ofStore := strings.CutPrefix(row.Name, TierStorePrefix)
		if !ofStore || short == "cache.bytes" {
			continue
		}

		row.Doc = fmt.Sprintf("As `%s`, for the store of `%surl`.", row.Name, prefix)
		if short == "url" {
			row.Doc = urlDoc
		}
		row.Name = prefix + short
		rows = append(rows, row)
	}
	return rows
}

// ParseStore reads a store from properties that are not the broker's. Each name is prefix, which may be empty, and what
// follows TierStorePrefix in the broker's setting. Other names are refused, and providers are not resolved.
func ParseStore(prefix string, values map[string]string) (ObjectStore, error) {
	table := newTable("store", storeRows(prefix, ""))
	layer := map[string]entry{}
	for _, name := range slices.Sorted(maps.Keys(values)) {
		property := table.Lookup(name)
		if property == nil {
			return ObjectStore{}, errors.New(table.Unknown(name))
		}
		if err := property.check(values[name]); err != nil {
			return ObjectStore{}, err
		}
		layer[TierStorePrefix+strings.TrimPrefix(name, prefix)] = entry{value: values[name]}
	}

	var s Settings
	s.layers[FromFile] = layer
	store := s.writtenStore(TierStorePrefix)
	store.SettingPrefix = prefix
	if store.URL == "" {
		return ObjectStore{}, fmt.Errorf("%s must name a store", store.Setting("url"))
	}

	err := store.complete()
	return store, err
}

// writtenStore returns the settings after a prefix as they are. The caller completes them.
func (s *Settings) writtenStore(prefix string) ObjectStore {
	text := func(name string) string { return s.text(prefix + name) }
	secret := func(name string) Secret { return NewSecret(text(name)) }
	store := ObjectStore{
		SettingPrefix: prefix, URL: text("url"), Timeout: s.ms(prefix + "store.timeout.ms"),
		Endpoint: text("store.url"), Region: text("s3.region"), PartBytes: s.int(prefix + "s3.part.size"),
		CannedACL: text("s3.acl.canned"), Truststore: text("ssl.truststore.location"),
		AccessKey: text("aws.access.key.id"), SecretKey: secret("aws.secret.access.key"),
		SessionToken: secret("aws.session.token"), Role: s.flag(prefix + "aws.role"),
		Azure: AzureAccount{
			Name: text("azure.account.name"), Key: secret("azure.account.key"), SASToken: secret("azure.sas.token"),
			ConnectionString: secret("azure.connection.string"), Identity: s.flag(prefix + "azure.identity"),
		},
		Encryption: text("s3.ssea.name"), KMSKey: text("s3.sse.kms.key.id"), CustomerKey: secret("s3.sse.customer.key"),
		Proxy: text("s3.proxy.url"), ProxyUser: text("s3.proxy.user"), ProxyPassword: secret("s3.proxy.password"),
	}
	if pathStyle, ok := s.value(prefix + "s3.path.style.access.enabled").(bool); ok {
		store.PathStyle = &pathStyle
	}
	return store
}

// complete checks the settings together, and takes URL apart.
func (s *ObjectStore) complete() error {
	if err := s.splitURL(); err != nil || s.Service == "" {
		return err
	}

	// An emulator of Azure has the account in the path.
	if err := checkHTTPAddress(s.Setting("store.url"), s.Endpoint, s.Service == ServiceAzure); err != nil {
		return err
	}
	if err := checkHTTPAddress(s.Setting("s3.proxy.url"), s.Proxy, false); err != nil {
		return err
	}
	if (s.AccessKey == "") != s.SecretKey.Empty() {
		return fmt.Errorf("%s and %s must be set together", s.Setting("aws.access.key.id"), s.Setting("aws.secret.access.key"))
	}

	// To ignore these would store records without the encryption that was asked for.
	encrypts := s.Encryption != "" || s.KMSKey != "" || !s.CustomerKey.Empty()
	if encrypts && s.Service != ServiceS3 {
		return fmt.Errorf("the settings %s apply only to s3://; remove them, and choose the key in the settings of the bucket or account",
			s.Setting("s3.sse*"))
	}

	switch s.Service {
	case ServiceAzure:
		return s.completeAzure()
	case ServiceGoogle:
		return s.completeGoogle()
	}
	return nil
}

func (s *ObjectStore) splitURL() error {
	scheme, rest, hasScheme := strings.Cut(s.URL, "://")
	service := StoreService(scheme)
	switch {
	case !hasScheme:
		s.Directory = s.URL
		return nil
	case scheme == "file" && strings.HasPrefix(rest, "/"):
		s.Directory = rest
		return nil
	case strings.Contains(rest, "@"), service != ServiceS3 && strings.Contains(rest, "?"):
		return &ValueError{s.Setting("url"), hidden, "must have no credentials; they belong in " + s.Setting("aws.*") + " or " + s.Setting("azure.*")}
	}

	bucket, prefix, _ := strings.Cut(rest, "/")
	known := service == ServiceS3 || service == ServiceAzure || service == ServiceGoogle
	if !known || bucket == "" || strings.Contains(bucket, ":") {
		return &ValueError{s.Setting("url"), s.URL, "must be s3://bucket/prefix, azure://container/prefix, gs://bucket/prefix or a directory; " +
			"the address of a server belongs in " + s.Setting("store.url")}
	}

	s.Service = service
	s.Bucket = bucket
	s.Prefix = strings.TrimPrefix(path.Clean("/"+prefix), "/")
	if s.Prefix != "" {
		s.Prefix += "/"
	}
	return nil
}

var (
	azureAccountName   = lazyregexp.New(`^[a-z0-9]{3,24}$`)
	azureContainerName = lazyregexp.New(`^[a-z0-9][a-z0-9-]{1,61}[a-z0-9]$`)
)

func (s *ObjectStore) completeAzure() error {
	account := &s.Azure
	name := s.Setting("azure.account.name")
	needsName := s.Endpoint == "" || !account.Key.Empty()
	switch {
	case !azureContainerName().MatchString(s.Bucket):
		return &ValueError{s.Setting("url"), s.URL, "a container's name has 3 to 63 lower-case letters, digits and hyphens; the account belongs in " + name}
	case account.credentials() != 1:
		return fmt.Errorf("a store in Azure needs exactly one of %[1]saccount.key, %[1]ssas.token, %[1]sconnection.string and %[1]sidentity=true",
			s.Setting("azure."))
	case !account.ConnectionString.Empty() && (account.Name != "" || s.Endpoint != ""):
		return fmt.Errorf("%s names the account and its address; remove %s and %s",
			s.Setting("azure.connection.string"), name, s.Setting("store.url"))
	case !account.ConnectionString.Empty():
		return nil
	case needsName && !azureAccountName().MatchString(account.Name):
		return &ValueError{name, account.Name, "must be the name of a storage account: 3 to 24 lower-case letters and digits"}
	case account.Identity && strings.HasPrefix(s.Endpoint, "http:"):
		return &ValueError{s.Setting("store.url"), s.Endpoint, "must begin with https://, because an identity's token is sent only with TLS"}
	}

	s.Endpoint = cmp.Or(s.Endpoint, "https://"+account.Name+".blob.core.windows.net")
	return nil
}

func (s *ObjectStore) completeGoogle() error {
	if s.AccessKey == "" {
		return fmt.Errorf("a store in Google Cloud Storage needs an HMAC key in %s and %s; create one with: gcloud storage hmac create",
			s.Setting("aws.access.key.id"), s.Setting("aws.secret.access.key"))
	}

	s.Endpoint = cmp.Or(s.Endpoint, "https://storage.googleapis.com")
	s.Region = cmp.Or(s.Region, "auto")
	return nil
}

func checkHTTPAddress(name, address string, withPath bool) error {
	form := "must be http://HOST[:PORT] or https://HOST[:PORT], without credentials"
	if !withPath {
		form += " and without a path"
	}

	u, err := url.Parse(address)
	switch {
	case address == "":
		return nil
	case strings.Contains(address, "@"), withPath && strings.Contains(address, "?"):
		return &ValueError{name, hidden, form}
	case err != nil || (u.Scheme != "http" && u.Scheme != "https") || u.Host == "" || (len(u.Path) > 1 && !withPath):
		return &ValueError{name, address, form}
	}
	return nil
}
