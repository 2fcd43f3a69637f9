import { expect, it } from 'vitest';
import type { NodeId } from '../../../src/entries/core.ts';
import * as paxos from '../../../src/entries/paxos/core.ts';
import { calmConditions, simulate, type TimedFault } from '../../../src/entries/testing.ts';
import { seedsFor } from '../../support/budget.ts';
import { MultiPaxosCluster, MultiPaxosStats } from './cluster.ts';

const nodes: readonly NodeId[] = ['a', 'b', 'c', 'd', 'e'];
const isInMinority = (id: NodeId): boolean => id === 'd' || id === 'e';
const rejoinAt = 4000;

/** Detects whether the majority loses its leader after the minority rejoins. */
class LeaderWatchingCluster extends MultiPaxosCluster {
  isDeposed = false;
  #now = 0;

  override start(...[id, disk]: Parameters<MultiPaxosCluster['start']>): ReturnType<MultiPaxosCluster['start']> {
    const machine = super.start(id, disk);
    const step = machine.step.bind(machine);
    machine.step = (input, now) => step(input, (this.#now = now));
    return machine;
  }

  override deliver(...[host, output]: Parameters<MultiPaxosCluster['deliver']>): void {
    if (output.type === 'role' && this.#now > rejoinAt && !isInMinority(host.id))
      this.isDeposed ||= output.leader === null;
    super.deliver(host, output);
  }
}

/** Partitions `d` and `e` from the rest. The delayed messages all arrive when the partition heals. */
function minorityPartition(): TimedFault {
  const links = nodes.flatMap((from) => nodes.map((to) => [from, to] as const));
  const ms = rejoinAt - 1000;
  return {
    at: 1000,
    fault: { type: 'clog', links: links.filter(([from, to]) => isInMinority(from) !== isInMinority(to)), ms },
  };
}

function isDeposed(seed: number): boolean {
  const setup = { founders: nodes, spares: [], founded: true, options: { electionTimeoutMs: 300, seed } };
  const cluster = new LeaderWatchingCluster(paxos, setup, new MultiPaxosStats());
  const run = { nodes, seed, seeds: 1, durationMs: rejoinAt + 500, settleMs: 500, conditions: calmConditions };
  simulate({ ...run, faults: [minorityPartition()] }, () => cluster);
  return cluster.isDeposed;
}

it('a partitioned minority does not depose the Multi-Paxos leader when it rejoins', () => {
  const seeds = seedsFor(2, 40);
  expect(seeds.filter(isDeposed)).toEqual([]);
});
