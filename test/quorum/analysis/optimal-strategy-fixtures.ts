import * as fc from 'fast-check';
import { expect } from 'vitest';
import { solve } from 'yalps';
import type { NodeId } from '../../../src/entries/core.ts';
import { dual, type ReadWriteSystem } from '../../../src/entries/quorum.ts';
import { type MembersFigures } from '../../../src/entries/quorum/analysis.ts';
import { anySystem, minimalQuorums as naiveMinimal } from '../naive.ts';

export const letters = (count: number): string[] => Array.from({ length: count }, (_, i) => `n${i}`);

export const expectNear = (found: number, expected: number): void =>
  expect(Math.abs(found - expected)).toBeLessThan(1e-6);

/** Generates a read/write system, with a capacity and latency for each member. */
export function anyPair(
  size: number,
  capacities = 9,
): fc.Arbitrary<{ system: ReadWriteSystem; members: MembersFigures }> {
  const figures = fc.record({
    capacity: fc.record({
      read: fc.integer({ min: 1, max: capacities }),
      write: fc.integer({ min: 1, max: capacities }),
    }),
    latencyMs: fc.integer({ min: 0, max: 50 }),
  });
  return fc.tuple(anySystem(size), fc.array(figures, { minLength: size, maxLength: size })).map(([read, all]) => ({
    system: { read, write: dual(read) },
    members: Object.fromEntries(all.map((one, i) => [String.fromCharCode(97 + i), one])),
  }));
}

interface BoundInput {
  readonly system: ReadWriteSystem;
  readonly members: MembersFigures;
  readonly fraction: number;
  readonly network: number;
}

/**
 * A lower bound on the load of any strategy within a network load limit, by weak duality. Weight the members by y
 * (summing to 1) and each message by z; no quorum costs less than the cheapest quorum. The result is a valid bound for
 * any y and z; the linear program only chooses values that make the bound tight.
 */
export function lowerBound(input: BoundInput): number {
  // At any one precision, rounding errors can stop the solver far from the optimum.
  return Math.max(...[1e-8, 1e-10, 1e-12].map((precision) => boundAt(precision, input) || 0));
}

function boundAt(precision: number, { system, members, fraction, network }: BoundInput): number {
  const ids = [...new Set([...system.read.members, ...system.write.members])];
  const kinds = (['read', 'write'] as const).map((kind) => {
    const share = kind === 'read' ? fraction : 1 - fraction;
    const of = (id: NodeId): number => share / (members[id]!.capacity as { read: number; write: number })[kind];
    return { share, of, quorums: naiveMinimal(system[kind]).map((set) => [...set]) };
  });
  const constraints = new Map<string, { max?: number; equal?: number }>([['sum', { equal: 1 }]]);
  const variables = new Map<string, [string, number][]>();
  const columns = [...ids, 'z', 'read', 'write'];
  for (const name of columns) variables.set(name, name.length === 1 && name !== 'z' ? [['sum', 1]] : []);
  variables.get('z')!.push(['bound', -network]);
  for (const [k, { share, of, quorums }] of kinds.entries()) {
    const least = variables.get(k === 0 ? 'read' : 'write')!;
    least.push(['bound', 1]);
    for (const [i, quorum] of quorums.entries()) {
      const row = `${k} ${i}`;
      constraints.set(row, { max: 0 });
      least.push([row, 1]);
      for (const id of quorum) variables.get(id)!.push([row, -of(id)]);
      variables.get('z')!.push([row, -share * quorum.length]);
    }
  }
  const { variables: found } = solve(
    { direction: 'maximize', objective: 'bound', constraints, variables },
    { precision },
  );
  const value = new Map(found);
  const total = ids.reduce((sum, id) => sum + Math.max(0, value.get(id) ?? 0), 0);
  const y = (id: NodeId): number => Math.max(0, value.get(id) ?? 0) / total;
  const z = Math.max(0, value.get('z') ?? 0);
  const costs = kinds.map(({ share, of, quorums }) =>
    Math.min(...quorums.map((quorum) => quorum.reduce((sum, id) => sum + y(id) * of(id), z * share * quorum.length))),
  );
  return costs[0]! + costs[1]! - z * network;
}
