// SPDX-License-Identifier: Apache-2.0

package java

import (
	"fmt"
	"io"
	"strings"
)

func (x *Argument) meta() string {
	if len(x.choice) > 0 {
		return "{" + strings.Join(x.choice, ",") + "}"
	}
	return strings.ReplaceAll(strings.ToUpper(strings.TrimLeft(x.names[0], "-")), "-", "_")
}

func (x *Argument) form(name string) string {
	switch {
	case x.flag:
		return name
	case x.nargs:
		return name + " " + x.meta() + " [" + x.meta() + " ...]"
	}
	return name + " " + x.meta()
}

func (a *Arguments) usageLine() string {
	parts := []string{"usage: " + a.prog, "[-h]"}
	for _, x := range a.args {
		f := x.form(x.names[0])
		if !x.must {
			f = "[" + f + "]"
		}
		parts = append(parts, f)
	}
	if len(a.subs) > 0 {
		parts = append(parts, "{"+strings.Join(a.subNames(), ",")+"}", "...")
	}
	line, out := "", ""
	for _, p := range parts {
		if line != "" && len(line)+1+len(p) > 75 {
			out += line + "\n"
			line = strings.Repeat(" ", 20)
		}
		if line != "" {
			line += " "
		}
		line += p
	}
	return out + line
}

func (a *Arguments) subNames() (names []string) {
	for _, s := range a.subs {
		names = append(names, s.Name)
	}
	return names
}

func (a *Arguments) help(w io.Writer) {
	fmt.Fprintf(w, "%s\n\n%s\n", a.usageLine(), a.text)
	row := func(head, text string) {
		lines := wrap(text, 50)
		if len(head) > 22 {
			fmt.Fprintf(w, "  %s\n", head)
			head = ""
		}
		for _, l := range lines {
			fmt.Fprintln(w, strings.TrimRight(fmt.Sprintf("  %-22s %s", head, strings.TrimSpace(l)), " "))
			head = ""
		}
	}
	if len(a.subs) > 0 {
		fmt.Fprintf(w, "\npositional arguments:\n")
		for _, s := range a.subs {
			row("  "+s.Name, s.text)
		}
	}
	fmt.Fprintf(w, "\noptional arguments:\n")
	row("-h, --help", "show this text and exit")
	for _, x := range a.args {
		var forms []string
		for _, n := range x.names {
			forms = append(forms, x.form(n))
		}
		text := x.help
		if x.hasDef {
			text += " (default: " + x.byDef + ")"
		}
		row(strings.Join(forms, ", "), text)
	}
}
