// SPDX-License-Identifier: Apache-2.0

// Lays out a directed graph with one node a row, and its edges in vertical lanes.

interface Node { name: string; successors: string[] }

export interface Placed<T> {
  node: T;
  lane: number;
  /** The lanes of edges that end here, begin here, and pass by. */
  from: number[]; to: number[]; passing: number[];
}

/** Puts each node after its predecessors, and keeps a branch together. */
function ordered<T extends Node>(nodes: T[]) {
  const unvisited = new Map(nodes.map((n) => [n.name, n])), finished: T[] = [], targets = new Set(nodes.flatMap((n) => n.successors));
  function visit(name: string) {
    const node = unvisited.get(name);
    if (!node) return;
    unvisited.delete(name);
    [...node.successors].reverse().forEach(visit);
    finished.push(node);
  }
  for (const n of [...nodes.filter((n) => !targets.has(n.name)).reverse(), ...nodes]) visit(n.name);
  return finished.reverse();
}

export function place<T extends Node>(nodes: T[]): Placed<T>[] {
  const targets: (string | null)[] = [], ahead = new Set(nodes.map((n) => n.name));
  const lanes = (wanted: (target: string | null) => boolean) => targets.flatMap((t, i) => (wanted(t) ? [i] : []));
  const free = () => lanes((t) => t == null)[0] ?? targets.length;
  return ordered(nodes).map((node) => {
    const from = lanes((t) => t == node.name), lane = from[0] ?? free();
    ahead.delete(node.name);
    for (const i of from) targets[i] = null;
    const passing = lanes((t) => t != null), to: number[] = [];
    for (const next of node.successors.filter((s) => ahead.has(s))) {
      to.push(to.length ? free() : lane);
      targets[to.at(-1)!] = next;
    }
    return { node, lane, from, to, passing };
  });
}
