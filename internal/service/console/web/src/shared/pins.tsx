// SPDX-License-Identifier: Apache-2.0

import { Button, Empty, Icon, persistent, session } from "../parts";

const pins = persistent<Record<string, string[]>>("pins", {});
const keyOf = (screen: string) => `${session.value.cluster}/${screen}`;

export const usePins = (screen: string) => pins.use()[keyOf(screen)] ?? [];

export function PinButton({ screen, name }: { screen: string; name: string }) {
  const names = usePins(screen), pinned = names.includes(name);
  const toggle = () => pins.set({ ...pins.value, [keyOf(screen)]: pinned ? names.filter((n) => n != name) : [...names, name] });
  return <Button pressed={pinned} onClick={toggle}><Icon name="star" />Pin</Button>;
}

export const NoPins = ({ noun }: { noun: string }) => <Empty title="Nothing is pinned">Open a {noun} and choose Pin. Pins are kept in this browser.</Empty>;
