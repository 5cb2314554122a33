// SPDX-License-Identifier: Apache-2.0

import { createContext } from "preact";
import { useContext } from "preact/hooks";
import { Empty, Loading, type Children } from "../parts";

/** The lists that may lack entries. The frame provides them once it knows them. */
export const Incomplete = createContext<string[] | undefined>(undefined);

/** Shows its children, which say that there is nothing, only if that is known. */
export function IfComplete({ list, children }: Children & { list: "groups" | "transactions" }) {
  const incomplete = useContext(Incomplete);
  if (!incomplete) return <Loading />;
  return incomplete.includes(list) ? <Empty title="Unknown">Not every coordinator of {list} could be asked.</Empty> : <>{children}</>;
}
