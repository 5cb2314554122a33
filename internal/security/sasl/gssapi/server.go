// SPDX-License-Identifier: Apache-2.0

package gssapi

import (
	"errors"
	"fmt"
	"time"

	"github.com/jcmturner/gofork/encoding/asn1"
	"github.com/jcmturner/gokrb5/v8/asn1tools"
	"github.com/jcmturner/gokrb5/v8/crypto"
	"github.com/jcmturner/gokrb5/v8/iana"
	"github.com/jcmturner/gokrb5/v8/iana/asnAppTag"
	"github.com/jcmturner/gokrb5/v8/iana/keyusage"
	"github.com/jcmturner/gokrb5/v8/iana/msgtype"
	"github.com/jcmturner/gokrb5/v8/messages"
	"github.com/jcmturner/gokrb5/v8/types"

	"gregor/internal/security/sasl"
)

// server is the broker's side of one login.
//
//	client: AP-REQ          [empty]         choice of the layer
//	server:        [AP-REP]         offer
type server struct {
	acceptor *Acceptor
	next     func(message []byte) ([]byte, error) // nil: the login has ended
	user     string
	key      types.EncryptionKey // signs the offer and the choice
	sequence int64
	done     bool
}

func (s *server) User() string {
	if !s.done {
		return ""
	}
	return s.user
}

func (s *server) Step(message []byte) ([]byte, bool, error) {
	step := s.next
	s.next = nil
	if step == nil {
		return nil, false, &sasl.Refusal{Cause: "a message after the last one of GSSAPI"}
	}
	if len(message) > sasl.MaxTokenBytes {
		return nil, false, &sasl.Refusal{Cause: fmt.Sprintf("a message of GSSAPI has more than %d bytes", sasl.MaxTokenBytes)}
	}
	answer, err := step(message)
	if err != nil {
		s.next = nil
		return nil, false, &sasl.Refusal{Cause: err.Error()}
	}
	return answer, s.done, nil
}

func (s *server) request(message []byte) ([]byte, error) {
	a, err := s.acceptor.accept(message, time.Now())
	if err != nil {
		return nil, err
	}
	s.user, s.key = a.user, a.sessionKey
	if a.authenticator.SubKey.KeyType != 0 {
		s.key = a.authenticator.SubKey
	}
	if !a.mutual {
		s.sequence = a.authenticator.SeqNumber // without an AP-REP, both sides count from the client's number
		return s.offer(nil)
	}
	s.next, s.sequence = s.offer, 1
	return reply(a, s.sequence)
}

func (s *server) offer(message []byte) ([]byte, error) {
	if len(message) > 0 {
		return nil, errors.New("the message after the AP-REP is not empty")
	}
	s.next = s.choice
	return wrapLayer(s.key, sentByAcceptor, s.sequence)
}

func (s *server) choice(message []byte) ([]byte, error) {
	err := checkLayer(message, s.key, false)
	s.done = err == nil
	return nil, err
}

// reply returns the AP-REP, which proves that this side could read the ticket (RFC 4120, 5.5.2).
func reply(a *accepted, sequence int64) ([]byte, error) {
	part, err := asn1.Marshal(messages.EncAPRepPart{CTime: a.authenticator.CTime, Cusec: a.authenticator.Cusec, SequenceNumber: sequence})
	if err != nil {
		return nil, err
	}
	tagged := asn1tools.AddASNAppTag(part, asnAppTag.EncAPRepPart)
	encrypted, err := crypto.GetEncryptedData(tagged, a.sessionKey, keyusage.AP_REP_ENCPART, 0)
	if err != nil {
		return nil, err
	}
	rep, err := asn1.Marshal(messages.APRep{PVNO: iana.PVNO, MsgType: msgtype.KRB_AP_REP, EncPart: encrypted})
	if err != nil {
		return nil, err
	}
	return frame(replyType, asn1tools.AddASNAppTag(rep, asnAppTag.APREP)), nil
}
