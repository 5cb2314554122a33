// SPDX-License-Identifier: Apache-2.0

package s3

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"github.com/minio/minio-go/v7/pkg/credentials"
)

// Keys sign requests to AWS.
type Keys struct{ ID, Secret, SessionToken string }

// Login says where the keys for another service of AWS come from. It is in this package because S3 has the same sources.
type Login struct {
	Keys    Keys   // if the ID is empty, they are looked for
	Profile string // if it is set, no other place is tried

	// Role is the ARN of a role that is assumed with those keys, or "". The next three fields belong to it.
	Role        string
	SessionName string
	ExternalID  string
	STSRegion   string

	// Client sends every request to the metadata services and to STS.
	Client *http.Client

	// found has the keys that were looked for.
	found keyCache
}

// Retrieve returns the present keys. It assumes Role again in each call.
func (l *Login) Retrieve(ctx context.Context) (Keys, error) {
	keys, err := l.ownKeys(ctx)
	if err != nil || l.Role == "" {
		return keys, err
	}

	role := credentials.STSAssumeRole{STSEndpoint: stsEndpoint(l.STSRegion), Options: credentials.STSAssumeRoleOptions{
		AccessKey: keys.ID, SecretKey: keys.Secret, SessionToken: keys.SessionToken, Location: cmp.Or(l.STSRegion, "us-east-1"),
		RoleARN: l.Role, RoleSessionName: cmp.Or(l.SessionName, "gregor"), ExternalID: l.ExternalID,
	}}
	keys, err = keysOf(role.RetrieveWithCredContext(&credentials.CredContext{Client: l.Client, Context: ctx}))
	if err != nil {
		return keys, fmt.Errorf("assume the role %s: %w", l.Role, err)
	}
	return keys, nil
}

func (l *Login) ownKeys(ctx context.Context) (Keys, error) {
	if l.Keys.ID != "" {
		return l.Keys, nil
	}

	c := chain{from: fromProfile, machine: machineLast, profileName: l.Profile, region: l.STSRegion}
	c.client = func() *http.Client { return l.Client }
	if l.Profile != "" {
		return keysOf(l.found.get(ctx, c.retrieve))
	}

	from, err := findSource(ctx, c.machine)
	if err != nil {
		return Keys{}, err
	}

	c.from = from
	keys, err := keysOf(l.found.get(ctx, c.retrieve))
	if err != nil && from == fromMachine {
		return keys, fmt.Errorf("%w, and the machine's role gives none: %w", ErrNoKeys, err)
	}
	return keys, err
}

func keysOf(v credentials.Value, err error) (Keys, error) {
	if err == nil && (v.AccessKeyID == "" || v.SecretAccessKey == "") {
		err = errors.New("it has no keys")
	}
	return Keys{v.AccessKeyID, v.SecretAccessKey, v.SessionToken}, err
}

func stsEndpoint(region string) string {
	switch {
	case region == "":
		return credentials.DefaultSTSRoleEndpoint
	case strings.HasPrefix(region, "cn-"):
		return "https://sts." + region + ".amazonaws.com.cn"
	}
	return "https://sts." + region + ".amazonaws.com"
}
