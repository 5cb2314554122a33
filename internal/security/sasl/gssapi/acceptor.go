// SPDX-License-Identifier: Apache-2.0

package gssapi

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"github.com/jcmturner/gokrb5/v8/iana/chksumtype"
	"github.com/jcmturner/gokrb5/v8/iana/flags"
	"github.com/jcmturner/gokrb5/v8/iana/keyusage"
	"github.com/jcmturner/gokrb5/v8/messages"
	"github.com/jcmturner/gokrb5/v8/types"

	"gregor/internal/config"
	"gregor/internal/config/principal"
	"gregor/internal/security/sasl"
)

// Acceptor checks the tickets of a listener's clients. It never contacts a KDC, and reads the keytab for
// each login, so that new keys need no restart. It is immutable.
type Acceptor struct {
	service      name
	keytab       string
	defaultRealm string
	skew         time.Duration
	rules        principal.KerberosRules
	replays      *ReplayCache
}

// NewAcceptor checks the files that the settings name. All acceptors of a node share one cache.
func NewAcceptor(s config.Kerberos, replays *ReplayCache) (*Acceptor, error) {
	conf, err := readConfig(s.ConfigFile)
	if err != nil {
		return nil, err
	}
	rules, err := principal.ParseKerberosRules(s.Rules)
	if err != nil {
		return nil, err
	}
	service := parseName(s.Principal, conf.LibDefaults.DefaultRealm)
	if _, err := readKeytab(s.Keytab, service); err != nil {
		return nil, err
	}
	return &Acceptor{
		service: service, keytab: s.Keytab, skew: conf.LibDefaults.Clockskew, rules: rules, replays: replays,
		defaultRealm: cmp.Or(conf.LibDefaults.DefaultRealm, service.realm),
	}, nil
}

// Begin begins a login.
func (a *Acceptor) Begin() sasl.Server {
	s := &server{acceptor: a}
	s.next = s.request
	return s
}

// accepted is the content of a valid AP-REQ.
type accepted struct {
	user          string
	sessionKey    types.EncryptionKey
	authenticator types.Authenticator
	mutual        bool // the client expects an AP-REP
}

// accept verifies an AP-REQ (RFC 4120, 3.2.3).
func (a *Acceptor) accept(token []byte, now time.Time) (*accepted, error) {
	var req messages.APReq
	if err := unframe(requestType, token, &req); err != nil {
		return nil, err
	}
	ticket, err := a.open(&req.Ticket)
	if err != nil {
		return nil, err
	}
	client := name{ticket.CName, ticket.CRealm}
	var auth types.Authenticator
	if err := decrypt(req.EncryptedAuthenticator, ticket.Key, keyusage.AP_REQ_AUTHENTICATOR, &auth); err != nil {
		return nil, fmt.Errorf("the authenticator of %.200q: %w", client, err)
	}
	if err := checkRequest(ticket, &auth, a.skew, now); err != nil {
		return nil, fmt.Errorf("%.200q: %w", client, err)
	}
	if !a.replays.add(client.String(), req.EncryptedAuthenticator.Cipher, createdAt(&auth).Add(a.skew), now) {
		return nil, fmt.Errorf("%.200q: the request is a replay", client)
	}
	user, err := a.rules.Map(client.NameString, client.realm, a.defaultRealm)
	if err != nil {
		return nil, err
	}
	mutual := req.APOptions.At(flags.APOptionMutualRequired) == 1 || auth.Cksum.Checksum[flagsOffset]&flagMutual != 0
	return &accepted{user: user, sessionKey: ticket.Key, authenticator: auth, mutual: mutual}, nil
}

// open decrypts a ticket.
func (a *Acceptor) open(t *messages.Ticket) (*messages.EncTicketPart, error) {
	if service := (name{t.SName, t.Realm}); !service.is(a.service) {
		return nil, fmt.Errorf("the ticket is for %.200q, and this listener is %s", service, a.service)
	}
	if err := checkEncryptionType(t.EncPart.EType); err != nil {
		return nil, err
	}
	keys, err := readKeytab(a.keytab, a.service)
	if err != nil {
		return nil, err
	}
	// Each version is tried, because those in a keytab made from a password need not be the KDC's.
	for _, e := range keys.Entries {
		var content messages.EncTicketPart
		if e.Key.KeyType == t.EncPart.EType && decrypt(t.EncPart, e.Key, keyusage.KDC_REP_TICKET, &content) == nil {
			return &content, nil
		}
	}
	return nil, fmt.Errorf("no key in %s decrypts the ticket, which has key version %d and encryption type %d", a.keytab, t.EncPart.KVNO, t.EncPart.EType)
}

func checkRequest(t *messages.EncTicketPart, auth *types.Authenticator, skew time.Duration, now time.Time) error {
	switch difference := now.Sub(createdAt(auth)).Abs(); {
	case !(name{auth.CName, auth.CRealm}).is(name{t.CName, t.CRealm}):
		return errors.New("the authenticator names another client than the ticket")
	case difference > skew:
		return fmt.Errorf("the client's clock differs by %v; %v is allowed", difference.Round(time.Second), skew)
	case t.Flags.At(flags.Invalid) == 1 || t.StartTime.Sub(now) > skew:
		return errors.New("the ticket is not valid yet")
	case now.Sub(t.EndTime) > skew:
		return fmt.Errorf("the ticket expired at %s", t.EndTime.Format(time.RFC3339))
	case auth.Cksum.CksumType != chksumtype.GSSAPI || len(auth.Cksum.Checksum) < checksumBytes:
		return errors.New("the authenticator is not one of GSSAPI")
	case auth.SubKey.KeyType != 0:
		return checkEncryptionType(auth.SubKey.KeyType)
	}
	return nil
}

func createdAt(auth *types.Authenticator) time.Time {
	return auth.CTime.Add(time.Duration(auth.Cusec) * time.Microsecond)
}
