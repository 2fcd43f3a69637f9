import { describe, expect, it } from 'vitest';
import { seededRandom, type NodeId } from '../../src/entries/core.ts';
import * as raft from '../../src/entries/raft.ts';
import * as zab from '../../src/entries/zab.ts';
import type { LeaderLogOutput } from '../../src/raft/leader-log/commands.ts';
import { hasDefaultSeeds } from '../host/seeds.ts';
import { seedsFor } from '../support/budget.ts';
import { scenarioOf, type ClientAction, type MembershipChange, type Scenario } from './raft-scenario.ts';
import { LogCluster, runCluster, type Host, type LogModule } from './raft-simulation.ts';

const seeds = seedsFor(20, 60);

/**
 * The seed's scenario without disk losses. One initial member is repeatedly removed, wiped, restarted with its
 * `members` option and added back. Occasionally it is wiped without being removed.
 */
function rejoinScenario(seed: number): Scenario {
  const scenario = scenarioOf({ seed });
  const random = seededRandom(seed, 5);
  const wipedId = scenario.ids[seed % scenario.ids.length]!;
  const faults = scenario.faults.filter(({ fault }) => !['wipe', 'bitFlip', 'diskFailure'].includes(fault.type));
  const actions: ClientAction[] = scenario.actions.filter(({ type }) => type !== 'change');
  const ask = (at: number, change: MembershipChange): void => {
    actions.push({ type: 'change', at, change, cancelAfterMs: 300, crash: null });
  };
  const add = (id: NodeId): MembershipChange => ({ type: 'add', member: { id, address: null }, as: 'voter' });
  for (const spare of scenario.spares) ask(scenario.faultyMs * random(), add(spare));
  for (let at = 400; at + 1000 < scenario.faultyMs; at += 1100) {
    if (random() < 0.9) for (const later of [0, 150, 300]) ask(at + later, { type: 'remove', member: wipedId });
    faults.push({ at: at + 400 * random(), fault: { type: 'wipe', node: wipedId, downMs: 400 * random() } });
    for (const later of [500, 850]) ask(at + later, add(wipedId));
  }
  actions.sort((a, b) => a.at - b.at);
  return { ...scenario, founded: true, leaderChanges: [], faults, actions };
}

/** Records the new journals with which initial members were readmitted. */
class RejoinCluster extends LogCluster {
  readonly released = new Set<string>();

  override check(host: Host): void {
    super.check(host);
    const { identity, acquaintances } = host.state();
    if (identity !== null && acquaintances[host.id] !== undefined) this.released.add(identity);
  }

  /** Restarts a denied member, as a supervisor would. */
  override deliver(host: Host, output: LeaderLogOutput): void {
    if (output.type === 'denied') this.simulation.fault({ type: 'crash', node: host.id, downMs: 100 });
    else super.deliver(host, output);
  }

  /** Checks only safety, since no operator removes the wiped member once the faults end. */
  protected override canRecover(): boolean {
    return false;
  }
}

describe.each([
  ['Raft', raft],
  ['Zab', zab as LogModule],
])('%s simulation with an initial member that keeps rejoining with an empty journal', (_, protocol) => {
  it(`keeps every invariant for ${seeds.length} seeds`, { timeout: 240_000 }, () => {
    let returns = 0;
    for (const seed of seeds) {
      const cluster = new RejoinCluster(rejoinScenario(seed), protocol);
      runCluster(cluster);
      returns += cluster.released.size;
    }
    if (!hasDefaultSeeds) return;
    expect(returns).toBeGreaterThan(seeds.length / 20);
  });
});
