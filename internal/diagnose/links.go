// SPDX-License-Identifier: Apache-2.0

package diagnose

import "gregor/internal/diagnose/linkstatus"

// linkCauses has the causes of the links whose rounds the brokers run.
func linkCauses(brokers []Broker) (causes []Cause) {
	for _, b := range brokers {
		for _, h := range b.Links {
			causes = append(causes, causesOfLink(h)...)
		}
	}
	return causes
}

func causesOfLink(h linkstatus.Health) (causes []Cause) {
	add := func(c Cause) {
		c.Subject, c.Command = h.Name, Command("link status", h.Name)
		c.Affects = []Link{{Title: "Link " + h.Name, Path: []string{"links"}}}
		causes = append(causes, c)
	}
	more := func(t linkstatus.Trouble) string {
		if t.Count == 1 {
			return ""
		}
		return " The same holds for " + Count(t.Count-1, "other topic") + "."
	}
	if h.Unreachable != "" {
		add(Cause{
			Kind: LinkUnreachable, Severity: Warning, Since: h.LastContact, Title: "Link " + h.Name + " cannot reach its source",
			Detail: Say("{}", h.Unreachable),
		})
	}
	if t := h.Stopped; t.Count > 0 {
		add(Cause{
			Kind: LinkStopped, Severity: Problem, Title: "Mirror " + t.Topic + " has stopped", Detail: Say("{}{}", t.Detail, more(t)),
		})
	} else if t := h.Missing; t.Count > 0 {
		add(Cause{
			Kind: LinkStopped, Severity: Problem, Title: "Link " + h.Name + " does not copy " + t.Topic,
			Detail: Say("{}{} A topic that is not needed here can be left out with gregor link alter --exclude.", t.Detail, more(t)),
		})
	}
	if t := h.Written; t.Count > 0 {
		add(Cause{
			Kind: LinkSourceWritten, Severity: Problem, Title: "The source has records of " + t.Topic + " that were not copied",
			Detail: Say("The copy has ended, and the source also has {}. Stop its producers, and save these records with gregor consume.{}",
				t.Detail, more(t)),
		})
	}
	if t := h.Behind; t.Count > 0 {
		add(Cause{
			Kind: LinkBehind, Severity: Warning, Title: "Mirror " + t.Topic + " is behind its source",
			Detail: Say("{}{}", t.Detail, more(t)),
		})
	} else if h.GroupsBehind {
		add(Cause{
			Kind: LinkBehind, Severity: Warning, Title: "Link " + h.Name + " does not copy the offsets of all groups",
			Detail: Say("After a failover, these groups would repeat or skip records."),
		})
	}
	return causes
}

// restrictedLinks returns a copy without the troubles whose topics are not visible.
func restrictedLinks(links []linkstatus.Health, visible func(topic string) bool) (restricted []linkstatus.Health) {
	for _, h := range links {
		for _, t := range []*linkstatus.Trouble{&h.Stopped, &h.Behind, &h.Written, &h.Missing} {
			if t.Count > 0 && !visible(t.Topic) {
				*t = linkstatus.Trouble{}
			}
		}
		restricted = append(restricted, h)
	}
	return restricted
}
