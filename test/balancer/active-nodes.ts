import * as fc from 'fast-check';
import { budget } from '../support/budget.ts';
import { events, type play } from './balancer-suite.ts';

/**
 * Long event sequences, of up to a few thousand events: state carried across node changes must survive many changes.
 */
export const longEvents = fc.array(events, { minLength: 5, maxLength: 40 }).map((lists) => lists.flat());

/** A node's state at the time of a pick. */
export interface ActiveNode {
  /** The name plus the time it was added, so that a removed and re-added node gets a new id. */
  readonly id: string;
  readonly node: string;
  readonly weight: number;
}

/** The eligible nodes at each pick, in insertion order. Computed naively, for reference models. */
export function activeAtPicks(list: Parameters<typeof play>[1]): ActiveNode[][] {
  const nodes: { id: string; node: string; weight: number; available: boolean }[] = [];
  const found: ActiveNode[][] = [];
  list.forEach((event, time) => {
    if (event.type === 'pick')
      found.push(nodes.filter(({ weight, available }) => available && weight > 0).map((node) => ({ ...node })));
    if (event.type === 'pick' || event.type === 'done') return;
    const at = nodes.findIndex(({ node }) => node === event.node);
    const known = nodes[at];
    if (event.type === 'add' && known === undefined)
      nodes.push({ id: `${event.node} ${time}`, node: event.node, weight: event.weight, available: true });
    else if (event.type === 'add') known!.weight = event.weight;
    else if (event.type === 'setAvailable' && known !== undefined) known.available = event.available;
    else if (event.type === 'remove' && known !== undefined) nodes.splice(at, 1);
  });
  return found;
}

/** The names of the next `count` picked nodes, concatenated. */
export function sequence(balancer: { pick(): { readonly node: string } }, count: number): string {
  return Array.from({ length: count }, () => balancer.pick().node).join('');
}

/** Counts how often each node is chosen in the next `count` picks. */
export function tally(balancer: { pick(): { readonly node: string } }, count: number): Map<string, number> {
  const counts = new Map<string, number>();
  for (let i = 0; i < count; i++) {
    const { node } = balancer.pick();
    counts.set(node, (counts.get(node) ?? 0) + 1);
  }
  return counts;
}

/** A thousand nodes with weights from 1 to 100 (1 to 10 in the quick run), and their total weight. */
export const thousand = Array.from({ length: 1000 }, (_, i) => [`n${i}`, 1 + ((i * 37) % budget(10, 100))] as const);
export const thousandTotal = thousand.reduce((sum, [, weight]) => sum + weight, 0);
