// SPDX-License-Identifier: Apache-2.0

package services

import "gregor/internal/broker/link"

// linkSources holds the way to the sources of links, which is passed in so that a broker links no client.
type linkSources struct{ open link.Opener }

// SetLinkSources must be called before the node starts.
func (s *linkSources) SetLinkSources(open link.Opener) { s.open = open }

// LinkSources returns nil if the node cannot reach sources.
func (h *Host) LinkSources() link.Opener { return h.Services.open }
