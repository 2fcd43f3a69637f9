import { describe, expect, it } from 'vitest';
import { NOTHING, seededRandom } from '../../src/entries/core.ts';
import { create, initialState, type RaftOptions, type RaftState } from '../../src/entries/raft.ts';
import { hasDefaultSeeds, namingSeed } from '../host/seeds.ts';
import { budget, seedsFor } from '../support/budget.ts';
import { SMALL_LIMITS, RandomInputs, raftElectionMessages } from './random-inputs.ts';
import { Server } from './script.ts';

/** Counts how often a run was in the states that are worth comparing. */
interface StateCounts {
  leader: number;
  reads: number;
  sending: number;
  receiving: number;
}

function countStates({ role, reads, peers, install }: RaftState, counts: StateCounts): void {
  if (role === 'leader') counts.leader++;
  if (reads.length > 0) counts.reads++;
  if (peers.some(({ flow }) => flow === 'snapshot')) counts.sending++;
  if (install !== null) counts.receiving++;
}

/** A server whose first entries are gone, so that followers may need its snapshot. */
function compactedServer(options: RaftOptions): Server {
  const server = new Server('a', { ...options, log: [1, 1, 1, 1], committed: 4 });
  server.command({ type: 'snapshot', index: 3 });
  server.command({ type: 'compacted', index: 3, firstIndex: 3 });
  return server;
}

function run(seed: number, counts?: StateCounts): unknown[] {
  const options = { ...SMALL_LIMITS, seed, ordered: seed % 3 > 0 };
  const server = compactedServer(options);
  if (seed % 4 === 0) {
    // Random inputs rarely start a snapshot transfer.
    const refusal = { success: false, prevLogIndex: 4, conflictTerm: 0, conflictIndex: 1, round: 0 } as const;
    server.elect();
    server.stored();
    server.receive('b', { type: 'appendEntriesReply', term: server.state.currentTerm, ...refusal });
  }
  const { machine } = server;
  const inputs = new RandomInputs(seededRandom(seed), () => machine.state(), raftElectionMessages);
  if (counts === undefined) return inputs.drive(machine);
  return inputs.drive(machine, {
    copy: (state) => create(options, state),
    look: (state) => countStates(state, counts),
  });
}

describe('a Raft machine', () => {
  it('produces the same effects for the same inputs', () => {
    for (const seed of seedsFor(2, 20)) expect(run(seed), `seed ${seed}`).toEqual(run(seed));
  });

  it('behaves identically when resumed from a copy of its state at any step', () => {
    const counts: StateCounts = { leader: 0, reads: 0, sending: 0, receiving: 0 };
    for (const seed of seedsFor(12, 60)) namingSeed(run)(seed, counts);
    if (!hasDefaultSeeds) return;
    // Check that the random inputs reached each counted state.
    for (const count of Object.values(counts)) expect(count).toBeGreaterThan(budget(1, 20));
  });

  it('returns NOTHING from take() exactly when there are no effects', () => {
    const server = new Server('a', { log: [1] });
    expect(server.machine.take()).toBe(NOTHING);
    server.machine.step({ type: 'stored', upTo: 0 }, 0);
    server.machine.step({ type: 'peer', id: 'b', up: true }, 0);
    expect(server.machine.take()).toBe(NOTHING);
    server.machine.step({ type: 'command', command: { type: 'read', id: 1 } }, 0);
    expect(server.machine.take()).not.toBe(NOTHING);
    expect(server.machine.take()).toBe(NOTHING);
  });

  it('does not mutate effects that it has already returned', () => {
    const server = new Server('a', { log: [1] });
    server.machine.step({ type: 'command', command: { type: 'read', id: 1 } }, 0);
    const first = server.machine.take();
    const before = structuredClone(first);
    server.machine.step({ type: 'command', command: { type: 'read', id: 2 } }, 0);
    server.machine.take();
    expect(first).toEqual(before);
  });

  it('requests an immediate first wake-up, which arms its timers', () => {
    const options = { id: 'a' };
    const machine = create(options, initialState(options));
    expect(machine.wakeAt).toBe(-Infinity);
    machine.step({ type: 'wake' }, 5000);
    expect(machine.wakeAt).toBeGreaterThanOrEqual(6000);
  });
});
