// SPDX-License-Identifier: Apache-2.0

package gssapi

import (
	"errors"
	"slices"
	"time"

	krbclient "github.com/jcmturner/gokrb5/v8/client"
	krbconfig "github.com/jcmturner/gokrb5/v8/config"
	"github.com/jcmturner/gokrb5/v8/iana/etypeID"
	"github.com/jcmturner/gokrb5/v8/iana/nametype"
	"github.com/jcmturner/gokrb5/v8/keytab"
	"github.com/jcmturner/gokrb5/v8/krberror"
	"github.com/jcmturner/gokrb5/v8/messages"
	"github.com/jcmturner/gokrb5/v8/types"

	"gregor/internal/config"
)

// credential is a ticket with what its client needs to use it.
type credential struct {
	client  name
	ticket  messages.Ticket
	key     types.EncryptionKey
	expires time.Time
}

// serviceTicket asks the KDC for a ticket for the broker on a host. It reads all files again.
func serviceTicket(s *config.Kerberos, host string) (c credential, err error) {
	defer func() {
		if recover() != nil { // see decode
			err = errors.New("the response of the KDC is malformed")
		}
	}()
	conf, err := readConfig(s.ConfigFile)
	if err != nil {
		return c, err
	}
	if s.UseTicketCache {
		c, err = cachedTGT(s)
	}
	if !s.UseTicketCache || (err != nil && s.Keytab != "") {
		c, err = requestTGT(s, conf)
	}
	if err != nil {
		return c, err
	}
	realm := c.client.realm
	if other := conf.ResolveRealm(host); other != "" && other != realm {
		if c, err = exchange(c, conf, realm, grantingService(other)); err != nil {
			return c, err
		}
		realm = other
	}
	return exchange(c, conf, realm, types.NewPrincipalName(nametype.KRB_NT_PRINCIPAL, s.Service+"/"+host))
}

func grantingService(realm string) types.PrincipalName {
	return types.NewPrincipalName(nametype.KRB_NT_SRV_INST, "krbtgt/"+realm)
}

// requestTGT gets a ticket-granting ticket with the keytab.
func requestTGT(s *config.Kerberos, conf *krbconfig.Config) (credential, error) {
	client := parseName(s.Principal, conf.LibDefaults.DefaultRealm)
	keys, err := readKeytab(s.Keytab, client)
	if err != nil {
		return credential{}, err
	}
	req, err := messages.NewASReqForTGT(client.realm, conf, client.PrincipalName)
	if err != nil {
		return credential{}, err
	}
	req.PAData = nil // The library would send an empty list, which RFC 4120 (5.4.1) forbids and ApacheDS refuses.
	req.ReqBody.EType = slices.DeleteFunc(slices.Clone(encryptionTypes), func(id int32) bool {
		_, _, err := keys.GetEncryptionKey(client.PrincipalName, client.realm, 0, id)
		return err != nil
	})
	kdc := krbclient.NewWithKeytab(client.PrincipalNameString(), client.realm, keys, conf, krbclient.DisablePAFXFAST(true))
	rep, err := kdc.ASExchange(client.realm, req, 0)
	return credential{client: client, ticket: rep.Ticket, key: rep.DecryptedEncPart.Key, expires: rep.DecryptedEncPart.EndTime}, err
}

// exchange gets a ticket for a service from the KDC of a realm. ApacheDS refuses a request that names an encryption type which it
// does not know. So a refused request is repeated without the two newer types of RFC 8009.
func exchange(tgt credential, conf *krbconfig.Config, realm string, service types.PrincipalName) (credential, error) {
	c, err := requestTicket(tgt, conf, realm, service)
	var failure krberror.Krberror
	if !errors.As(err, &failure) || failure.RootCause != krberror.KDCError {
		return c, err
	}

	older := *conf
	older.LibDefaults.DefaultTGSEnctypeIDs = []int32{etypeID.AES256_CTS_HMAC_SHA1_96, etypeID.AES128_CTS_HMAC_SHA1_96}
	if c, again := requestTicket(tgt, &older, realm, service); again == nil {
		return c, nil
	}
	return credential{}, err
}

func requestTicket(tgt credential, conf *krbconfig.Config, realm string, service types.PrincipalName) (credential, error) {
	kdc := krbclient.NewWithKeytab(tgt.client.PrincipalNameString(), tgt.client.realm, keytab.New(), conf)
	defer kdc.Destroy()
	_, rep, err := kdc.TGSREQGenerateAndExchange(service, realm, tgt.ticket, tgt.key, false)
	return credential{client: tgt.client, ticket: rep.Ticket, key: rep.DecryptedEncPart.Key, expires: rep.DecryptedEncPart.EndTime}, err
}
