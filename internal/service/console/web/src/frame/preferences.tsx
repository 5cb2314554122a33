// SPDX-License-Identifier: Apache-2.0

import { Checkbox, Dialog, preferences, Select } from "../parts";

export function PreferencesDialog() {
  const current = preferences.use(), set = (changed: Partial<typeof current>) => preferences.set({ ...current, ...changed });
  return (
    <Dialog title="Preferences">
      <Select label="Colours" value={current.scheme} onChange={(scheme) => set({ scheme })} options={[["light dark", "As the system"], ["light", "Light"], ["dark", "Dark"]]} />
      <Checkbox label="Show times in UTC" value={current.utc} onChange={(utc) => set({ utc })} />
      <Checkbox label="Use single keys as shortcuts" value={current.keys} onChange={(keys) => set({ keys })} />
      <small>Preferences are kept in this browser.</small>
    </Dialog>
  );
}
