// SPDX-License-Identifier: Apache-2.0

package s3

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"sync"

	"github.com/minio/minio-go/v7/pkg/credentials"

	"gregor/internal/cloudstore/storehttp"
	"gregor/internal/config"
)

func brokerCredentials(c config.ObjectStore, transport *http.Transport) (*credentials.Credentials, error) {
	if c.AccessKey != "" {
		return credentials.NewStaticV4(c.AccessKey, c.SecretKey.Reveal(), c.SessionToken.Reveal()), nil
	}

	machine := machineNever
	switch {
	case c.Role:
		machine = machineFirst
	case c.RoleAsLastResort:
		machine = machineLast
	}

	found, err := storeCredentials(machine, c.Region, transport)
	if errors.Is(err, ErrNoKeys) {
		return nil, fmt.Errorf("no credentials for S3 in %s, in AWS_ACCESS_KEY_ID or in ~/.aws/credentials; "+
			"for the role of an instance, a container or a service account, set %s=true", c.Setting("aws.access.key.id"), c.Setting("aws.role"))
	}
	return found, err
}

// InheritedCredentials returns those of the environment or of a profile, or ErrNoKeys. With useRole, they are those of the
// service account, container or instance instead. transport is that of the store, and must have a DialContext.
// It sends no request.
func InheritedCredentials(useRole bool, region string, transport *http.Transport) (*credentials.Credentials, error) {
	if useRole {
		return storeCredentials(machineFirst, region, transport)
	}
	return storeCredentials(machineNever, region, transport)
}

func storeCredentials(machine machineUse, region string, transport *http.Transport) (*credentials.Credentials, error) {
	from, err := findSource(context.Background(), machine)
	if err != nil {
		return nil, err
	}

	client := sync.OnceValue(func() *http.Client { return storehttp.CredentialsClient(transport) })
	return credentials.New(&renewing{chain: chain{from: from, machine: machine, region: region, client: client}}), nil
}

// unusedProfile limits the warning to one for each process, because a login looks for its keys each time.
var unusedProfile sync.Once

func findSource(ctx context.Context, machine machineUse) (source, error) {
	p := readProfile(ctx, "")
	defer p.close()

	from, err := choose(offers{environmentKeys().AccessKeyID != "", p.profileFacts}, machine)
	if reason := p.whyUnused(from); err == nil && reason != "" {
		unusedProfile.Do(func() { slog.Warn("an AWS profile is not used", "profile", p.name, "reason", reason) })
	}
	return from, err
}

// environmentKeys has no id unless both the id and the secret are set.
func environmentKeys() credentials.Value {
	keys, err := new(credentials.EnvAWS).RetrieveWithCredContext(nil)
	if err != nil || keys.SecretAccessKey == "" {
		return credentials.Value{}
	}
	return keys
}

// chain fetches keys from a source that has been chosen. So a profile that vanishes later is an error, and no reason to go on
// with other keys.
type chain struct {
	from    source
	machine machineUse
	// profileName is "" for the profile that the environment names.
	profileName string
	region      string
	client      func() *http.Client
}

func (c chain) retrieve(ctx context.Context) (retrieved, error) {
	switch c.from {
	case fromEnvironment:
		return retrieved{Value: environmentKeys()}, nil
	case fromProfile:
		return c.retrieveProfile(ctx)
	}

	role := &credentials.IAM{Client: c.client()}
	if os.Getenv("AWS_WEB_IDENTITY_TOKEN_FILE") != "" {
		role.Endpoint = os.Getenv("AWS_ENDPOINT_URL_STS")
	}
	value, err := role.RetrieveWithCredContext(&credentials.CredContext{Client: c.client(), Context: ctx})
	return retrieved{Value: value}, err
}

func (c chain) retrieveProfile(ctx context.Context) (retrieved, error) {
	p := readProfile(ctx, c.profileName)
	defer p.close()
	if p.base == 0 && !p.hasRole && !p.missing && p.invalid == nil {
		p.invalid = errors.New("it has no keys")
	}
	if _, err := chooseProfile(p.profileFacts, c.machine); err != nil {
		return retrieved{}, err
	}

	keys, err := p.retrieve(ctx, c.client(), c.region)
	value := credentials.Value{
		AccessKeyID: keys.AccessKeyID, SecretAccessKey: keys.SecretAccessKey, SessionToken: keys.SessionToken,
		SignerType: credentials.SignatureV4,
	}
	if keys.CanExpire {
		value.Expiration = keys.Expires
	}
	return retrieved{Value: value, isFromProcess: p.settings.CredentialProcess != "" && !p.settings.Credentials.HasKeys()}, err
}

// renewing gives the library of S3 the keys of a chain.
type renewing struct {
	chain chain
	cache keyCache
}

// IsExpired makes the library ask for each request, because its own cache drops valid keys when a renewal fails.
func (*renewing) IsExpired() bool { return true }

func (r *renewing) Retrieve() (credentials.Value, error) { return r.RetrieveWithCredContext(nil) }

func (r *renewing) RetrieveWithCredContext(cc *credentials.CredContext) (credentials.Value, error) {
	cc = cmp.Or(cc, &credentials.CredContext{})
	value, err := r.cache.get(cmp.Or(cc.Context, context.Background()), r.chain.retrieve)
	if err != nil {
		return value, storehttp.NoCredentials(err)
	}
	return value, nil
}
