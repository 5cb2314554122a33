// SPDX-License-Identifier: Apache-2.0

// Everything that a screen needs.

import "./base.css";
import "./parts.css";

export * from "../lib/address";
export * from "../lib/api";
export * as format from "../lib/format";
export * from "../lib/live";
export * from "../lib/registry";
export * from "../lib/store";
export * from "./change";
export * from "./chart";
export * from "./controls";
export * from "./layout";
export * from "./list";
export * from "./overlays";
export * from "./states";
export * from "./table";
export * from "./text";
export * from "./toast";
