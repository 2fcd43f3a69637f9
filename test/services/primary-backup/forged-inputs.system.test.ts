import { describe, expect, it } from 'vitest';
import { NOTHING, seededRandom, type Input } from '../../../src/entries/core.js';
import {
  create,
  initialState,
  replay,
  type EpochRecord,
  type FailoverCommand,
  type FailoverMessage,
  type PrimaryBackupCommand,
  type PrimaryBackupMessage,
  type PrimaryBackupState,
} from '../../../src/entries/primary-backup.js';
import { seedsFor } from '../../support/budget.js';
import { hasDefaultSeeds, namingSeed } from '../../replication/seeds.js';
import { NARROW, RandomInputs } from '../../replication/raft/random-inputs.js';
import { configurationEntry, configurationOf } from '../../replication/raft/script.js';

type AnyInput = Input<PrimaryBackupMessage, PrimaryBackupCommand>;

const STEPS = 600;

/**
 * Returns a random input from a member, an unknown peer, an operator or the store, ignoring the protocol's rules.
 * `written` is the last record that the machine wrote.
 */
function forged(random: () => number, state: PrimaryBackupState, written: EpochRecord | null): AnyInput {
  const one = <T>(...choices: readonly T[]): T => choices[Math.floor(random() * choices.length)]!;
  const { currentTerm, store, log } = state;
  const term = Math.max(0, currentTerm + one(0, 0, 0, 0, 0, 0, -1, 1));
  const stranger = `x${Math.floor(1000 * random())}`;
  const last = { lastLogTerm: one(0, term), lastLogIndex: one(0, log.lastIndex, 1e9) };
  const id = store.requests;
  if (random() < 0.4) {
    const message = one<FailoverMessage>(
      { type: 'poll', id, ...last },
      { type: 'pollReply', id, granted: random() < 0.9, hearsPrimary: random() < 0.1, isPrimary: random() < 0.1 },
      { type: 'fence', term, ...last },
      { type: 'fenceReply', term, granted: random() < 0.9 },
      { type: 'leaving' },
    );
    return { type: 'message', from: one('b', 'c', stranger), message };
  }
  const inSync = one(['a'], ['a', 'b'], ['a', 'b', 'c'], ['b', stranger]);
  const start = { term: one(0, term), index: 1 };
  const other = { epoch: term, primary: one(...inSync), inSync, copies: one(1, inSync.length), start, ends: [start] };
  const answer = {
    type: 'record',
    id,
    record: one(written, written, written, other, null),
    revision: one('0', '1', `${id}`),
  } as const;
  const command = one<FailoverCommand>(
    answer,
    answer,
    answer,
    { type: 'recordFailed', id, outcome: one('conflict', 'failed', 'unknown') },
    { type: 'promote', id: 1, force: random() < 0.3 },
    { type: 'leave', id: 1 },
  );
  return { type: 'command', command };
}

/**
 * Runs a machine on forged inputs and random log inputs. Returns the roles it took, and the peak number of member ids
 * in any of its tables.
 */
function run(seed: number): { roles: Set<string>; names: number } {
  const random = seededRandom(seed);
  const { preVote: _preVote, ...narrow } = NARROW;
  const options = { ...narrow, acks: (['all', 1, 0] as const)[seed % 3]! };
  const state = initialState(options);
  replay(state, configurationEntry(1, 1, configurationOf(['a', 'b', 'c'])));
  const machine = create(options, state);
  const inputs = new RandomInputs<never, PrimaryBackupState>(
    random,
    () => state,
    () => [],
  );
  const result = { roles: new Set<string>(), names: 0 };
  let written: EpochRecord | null = null;
  for (let step = 0, now = 0; step < STEPS; step++, now += random() * (random() < 0.1 ? 150 : 5)) {
    machine.step(random() < 0.5 ? inputs.next() : forged(random, state, written), now);
    if (random() < 0.3) continue; // several inputs in one turn
    for (let effects = machine.take(); effects !== NOTHING; effects = machine.take()) {
      inputs.note([effects] as Parameters<typeof inputs.note>[0]);
      for (const { output } of effects.outputs) if (output.type === 'writeRecord') written = output.record;
    }
    const tables = [state.votes, state.promotion?.answers ?? {}, state.office?.lags ?? {}];
    result.names = Math.max(result.names, ...tables.map((table) => Object.keys(table).length));
    result.roles.add(state.role);
  }
  return result;
}

describe('a machine that is given forged inputs', () => {
  it('does not throw in any role, and keeps no state for unknown peers', { timeout: 120_000 }, () => {
    const results = seedsFor(100, 1000).map(namingSeed(run));
    expect(Math.max(...results.map(({ names }) => names))).toBeLessThanOrEqual(4); // the three members, plus one id from a record
    if (!hasDefaultSeeds) return;
    expect(new Set(results.flatMap(({ roles }) => [...roles]))).toEqual(new Set(['follower', 'candidate', 'leader']));
  });
});
