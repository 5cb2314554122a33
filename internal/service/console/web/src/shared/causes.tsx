// SPDX-License-Identifier: Apache-2.0

import { Button, Command, format, forms, Link, Name, openDialog, Tag, Time } from "../parts";
import type { Cause } from "../types/overview";
import "./causes.css";

function CauseCard({ cause: { severity, title, detail, action, command, alternative, since, sinceBefore, affects } }: { cause: Cause }) {
  const Form = action && forms[action.form];
  return (
    <article class="cause">
      <Tag severity={severity}>{severity == "problem" ? "Problem" : "Warning"}</Tag>
      <div>
        <h3>{format.visible(title)}</h3>
        <p class="dim">{detail.map((span) => (span.isName ? <b><Name text={span.text} /></b> : format.visible(span.text)))}</p>
        <div class="row">
          {Form && <Button onClick={() => openDialog(<Form {...action.values} />)}>{action.title}</Button>}
          {[command, alternative].map((text) => (text ? <Command text={text} /> : null))}
        </div>
      </div>
      <small>
        {since > 0 && <span>Since {sinceBefore && "before "}<Time at={since} precision="minute" />{!sinceBefore && Date.now() - since > 12e4 && `, ${format.duration(Date.now() - since)}`}</span>}
        {affects.map((link) => <Link to={link.path} params={link.params}>{format.visible(link.title)}</Link>)}
      </small>
    </article>
  );
}

export const Causes = ({ causes }: { causes: Cause[] }) => <div class="card">{causes.map((c) => <CauseCard key={c.kind + c.subject} cause={c} />)}</div>;
