import type { NodeId } from '../../../src/entries/core.ts';
import { budget } from '../../support/budget.ts';
import { Group } from './group-simulation.ts';

// Fixed seeds, because gossip reaches every member in time only with high probability.
export const SEEDS = Array.from({ length: budget(1, 20) }, (_, i) => i + 1);

export function links(from: readonly NodeId[], to: readonly NodeId[]): (readonly [NodeId, NodeId])[] {
  return from.flatMap((a) => to.map((b) => [a, b] as const));
}

/** Returns a group that has run long enough to converge. */
export function convergedGroup(
  size: number,
  seed: number,
  options: Partial<ConstructorParameters<typeof Group>[0]> = {},
): Group {
  const group = new Group({ size, seed, ...options });
  group.simulation.run(10_000);
  return group;
}
