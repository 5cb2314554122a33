// SPDX-License-Identifier: Apache-2.0

import { Store } from "../lib/store";

const shown = new Store("");
let timer = 0;

export function toast(text: string) {
  shown.set(text);
  clearTimeout(timer);
  timer = setTimeout(() => shown.set(""), 6000);
}

export const Toast = () => <div class="toast" role="status">{shown.use()}</div>;
