// SPDX-License-Identifier: Apache-2.0

import { createContext } from "preact";
import { useContext } from "preact/hooks";
import { format } from "../parts";

/** The figures of the menu, which the frame provides. */
export const Counts = createContext<Record<string, number> | undefined>(undefined);

export function Count({ of }: { of: string }) {
  const n = useContext(Counts)?.[of];
  return n ? <span class="count"> {format.number(n)}</span> : null;
}
