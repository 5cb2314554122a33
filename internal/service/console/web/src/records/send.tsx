// SPDX-License-Identifier: Apache-2.0

import { useId, useState } from "preact/hooks";
import { ChangeDialog, Checkbox, Field, format, Notice, Select } from "../parts";
import type { Content, RecordAddress, RecordDetail, RecordPart } from "../types/records";
import { parseTime } from "./query";

const maxFileBytes = 10_000_000, maxEditable = 100_000;

/** How a part of a record is written once it has been edited. */
const editedFormats: Record<string, string> = { schema: "", json: "json", text: "text", hex: "hex", null: "" };
const isEditable = (part: RecordPart) => part.format in editedFormats && part.text.length <= maxEditable;
const contentOf = (part?: RecordPart): Content => ({ format: part ? "original" : "", text: part && isEditable(part) ? part.text : "" });

function ContentField({ label, value, onChange, original, rows }: { label: string; value: Content; onChange: (c: Content) => void; original?: RecordPart; rows?: number }) {
  const options: [string, string][] = [["", "Schema or text"], ["json", "JSON"], ["text", "Text"], ["hex", "Hex"], ["null", rows ? "Tombstone" : "No key"]];
  const unchanged = value.format == "original";
  const edit = (text: string) => onChange({ text, format: unchanged ? editedFormats[original!.format] ?? "" : value.format == "null" ? "" : value.format });
  const choose = (format: string) => onChange(format == "original" ? contentOf(original) : { format, text: format == "null" ? "" : value.text });
  return (
    <div class="record-content">
      <Field mono label={label} rows={rows} value={value.text} onChange={edit} placeholder={unchanged && original!.size ? `The original ${format.bytes(original!.size)}` : ""} />
      <Select label={`${label} as`} value={value.format} onChange={choose} options={original ? [["original", "Original bytes"], ...options] : options} />
    </div>
  );
}

export function SendDialog(props: { topic: string; partition?: number; original?: { at: RecordAddress; record: RecordDetail } }) {
  const record = props.original?.record, kept = record?.headers ?? [];
  const [key, setKey] = useState(contentOf(record?.key)), [value, setValue] = useState(contentOf(record?.value));
  const [topic, setTopic] = useState(props.topic), [headers, setHeaders] = useState(""), [time, setTime] = useState(""), [chosen, setChosen] = useState<string>();
  const [dropHeaders, setDropped] = useState(kept.flatMap((h, i) => (h.transient ? [i] : [])));
  // The original's partition is right only for its key and topic.
  const partition = chosen ?? (key.format == "original" && topic == props.topic && props.partition! >= 0 ? String(props.partition) : "");
  const input = { topic: topic.trim(), key, value, headers, dropHeaders, original: props.original?.at, partition: partition ? Number(partition) : null, timestamp: parseTime(time) };
  const keep = (i: number, on: boolean) => setDropped(on ? dropHeaders.filter((other) => other != i) : [...dropHeaders, i]);
  return (
    <ChangeDialog wide route="records/send" input={input.topic && (value.text || value.format) ? input : null} title={record ? "Send a record again" : "Send a record"} verb="Send"
      unanswered="No response arrived, so the record may have been sent. Search for it before you send it again.">
      <ContentField label="Key" value={key} onChange={setKey} original={record?.key} />
      <ContentField label="Value" value={value} onChange={setValue} original={record?.value} rows={5} />
      {kept.length > 0 && (
        <div class="scroll" role="group" aria-label="Headers to keep">
          <b>Headers to keep</b>
          {kept.map((h, i) => <Checkbox label={format.visible(`${h.name} = ${h.text}`.slice(0, 100))} value={!dropHeaders.includes(i)} onChange={(on) => keep(i, on)} />)}
        </div>
      )}
      <Field mono label={kept.length ? "More headers" : "Headers"} rows={2} placeholder="name=value, one per line" value={headers} onChange={setHeaders} />
      <div class="record-destination">
        <Field label="Topic" value={topic} onChange={setTopic} />
        <Field label="Partition" type="number" placeholder="By key" value={partition} onChange={setChosen} />
        <Field label="Timestamp, if not now" type="datetime-local" value={time} onChange={setTime} />
      </div>
    </ChangeDialog>
  );
}

export function SendFileDialog({ topic }: { topic: string }) {
  const [file, setFile] = useState<{ base64?: string; problem?: string }>({}), [lines, setLines] = useState("records"), [keep, setKeep] = useState(false), id = useId();
  function read(chosen?: File) {
    if (!chosen) return setFile({});
    if (!chosen.size || chosen.size > maxFileBytes) return setFile({ problem: chosen.size ? "The file is larger than 10 MB. Use gregor produce for it." : "The file is empty." });
    const reader = new FileReader();
    reader.onload = () => setFile({ base64: String(reader.result).split(",").pop() });
    reader.onerror = () => setFile({ problem: "The browser cannot read the file." });
    reader.readAsDataURL(chosen);
  }
  return (
    <ChangeDialog route="records/send" input={file.base64 ? { topic, file: file.base64, valuesOnly: lines == "values", keep } : null} title="Send a file" verb="Send"
      unanswered="No response arrived, so the records may have been sent. Search for them before you send them again.">
      <div class="field">
        <label for={id}>File of JSON Lines</label>
        <input id={id} type="file" onChange={(e) => read(e.currentTarget.files?.[0])} />
        <small>At most 10,000 records and 10 MB.</small>
      </div>
      <Select label="Each line is" value={lines} onChange={setLines} options={[["records", "A record with key and value, as exported"], ["values", "A value"]]} />
      {lines == "records" && <Checkbox label="Keep partitions and timestamps" value={keep} onChange={setKeep} />}
      {file.problem && <Notice severity="problem">{file.problem}</Notice>}
    </ChangeDialog>
  );
}
