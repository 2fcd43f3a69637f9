import type { play } from './balancer-suite.ts';

/** A node's state in the list-based reference models. */
export interface NaiveNode {
  readonly node: string;
  /** The value of the event counter when the node was added. */
  readonly came: number;
  weight: number;
  available: boolean;
  inFlight: number;
  /** The value of the event counter when the node was added, or last started or finished a request. */
  turn: number;
  /** Scratch value for use by the strategy. */
  note: number;
}

/**
 * Applies events like `play`, but to a plain list of nodes. `choose` selects one of the eligible nodes.
 *
 * @param choose - its `changed` argument is true if nodes, weights or availability have changed since the last pick
 */
export function playNaive(
  list: Parameters<typeof play>[1],
  choose: (candidates: readonly NaiveNode[], changed: boolean) => NaiveNode,
): (string | null)[] {
  const nodes = new Map<string, NaiveNode>();
  const removed = new Map<string, NaiveNode>();
  const open: NaiveNode[] = [];
  const picks: (string | null)[] = [];
  let changed = true;
  let turns = 0;
  for (const event of list)
    switch (event.type) {
      case 'add': {
        const { node, weight } = event;
        const known = nodes.get(node);
        if (known === undefined) {
          const turn = turns++;
          const come = { node, came: turn, weight, available: true, turn, note: 0 };
          // A re-added node keeps its requests in flight.
          nodes.set(node, Object.assign(removed.get(node) ?? { inFlight: 0 }, come));
        } else known.weight = weight;
        changed = true;
        break;
      }
      case 'remove':
        if (nodes.has(event.node)) removed.set(event.node, nodes.get(event.node)!);
        changed = nodes.delete(event.node) || changed;
        break;
      case 'setAvailable': {
        const known = nodes.get(event.node);
        if (known !== undefined) known.available = event.available;
        changed = true;
        break;
      }
      case 'done': {
        const [node] = open.splice(event.which % Math.max(1, open.length), 1);
        if (node === undefined) break;
        node.inFlight--;
        node.turn = turns++;
        break;
      }
      case 'pick': {
        const candidates = [...nodes.values()].filter(({ available, weight }) => available && weight > 0);
        if (candidates.length === 0) {
          picks.push(null);
          break;
        }
        const node = choose(candidates, changed);
        changed = false;
        node.inFlight++;
        node.turn = turns++;
        open.push(node);
        picks.push(node.node);
      }
    }
  return picks;
}

/** Returns the first item with the smallest keys, compared in order. */
export function leastBy<T>(list: readonly T[], ...keys: ((item: T) => number)[]): T {
  return list.reduce((best, item) => {
    for (const key of keys) {
      if (key(item) < key(best)) return item;
      if (key(item) > key(best)) return best;
    }
    return best;
  });
}

/** Load as HAProxy counts it. */
export function haproxyLoad({ inFlight, weight }: NaiveNode): number {
  return inFlight === 0 ? 0 : (inFlight + 1) / weight;
}
