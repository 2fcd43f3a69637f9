import { describe, expect, it } from 'vitest';
import { NOTHING, seededRandom, type Input } from '../../../src/entries/core.ts';
import {
  create,
  initialState,
  replay,
  type EpochRecord,
  type PrimaryBackupCommand,
  type PrimaryBackupMessage,
  type PrimaryBackupState,
} from '../../../src/entries/primary-backup.ts';
import type { FailoverCommand, FailoverMessage } from '../../../src/services/primary-backup/messages.ts';
import { hasDefaultSeeds, namingSeed } from '../../host/seeds.ts';
import { SMALL_LIMITS, RandomInputs } from '../../raft/random-inputs.ts';
import { configurationEntry, configurationOf } from '../../raft/script.ts';
import { seedsFor } from '../../support/budget.ts';

type AnyInput = Input<PrimaryBackupMessage, PrimaryBackupCommand>;

const STEPS = 600;

/**
 * Returns a random input from a member, an unknown peer, an operator or the store, ignoring the protocol's rules.
 * `written` is the last record that the machine wrote.
 */
function forgeInput(random: () => number, state: PrimaryBackupState, written: EpochRecord | null): AnyInput {
  const pick = <T>(...choices: readonly T[]): T => choices[Math.floor(random() * choices.length)]!;
  const { currentTerm, store, log } = state;
  const term = Math.max(0, currentTerm + pick(0, 0, 0, 0, 0, 0, -1, 1));
  const unknownPeer = `x${Math.floor(1000 * random())}`;
  const last = { lastLogTerm: pick(0, term), lastLogIndex: pick(0, log.lastIndex, 1e9) };
  const id = store.requests;
  if (random() < 0.4) {
    const message = pick<FailoverMessage>(
      { type: 'poll', id, ...last },
      { type: 'pollReply', id, granted: random() < 0.9, hearsPrimary: random() < 0.1, isPrimary: random() < 0.1 },
      { type: 'fence', term, ...last },
      { type: 'fenceReply', term, granted: random() < 0.9 },
      { type: 'leaving' },
    );
    return { type: 'message', from: pick('b', 'c', unknownPeer), message };
  }
  const inSync = pick(['a'], ['a', 'b'], ['a', 'b', 'c'], ['b', unknownPeer]);
  const start = { term: pick(0, term), index: 1 };
  const other = { epoch: term, primary: pick(...inSync), inSync, copies: pick(1, inSync.length), start, ends: [start] };
  const answer = {
    type: 'record',
    id,
    record: pick(written, written, written, other, null),
    revision: pick('0', '1', `${id}`),
  } as const;
  const command = pick<FailoverCommand>(
    answer,
    answer,
    answer,
    { type: 'recordFailed', id, outcome: pick('conflict', 'failed', 'unknown') },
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
  const { preVote: _preVote, ...narrow } = SMALL_LIMITS;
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
    machine.step(random() < 0.5 ? inputs.next() : forgeInput(random, state, written), now);
    if (random() < 0.3) continue; // several inputs in one turn
    for (let effects = machine.take(); effects !== NOTHING; effects = machine.take()) {
      inputs.record([effects] as Parameters<typeof inputs.record>[0]);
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
    // The three members, plus one id from a record.
    expect(Math.max(...results.map(({ names }) => names))).toBeLessThanOrEqual(4);
    if (!hasDefaultSeeds) return;
    expect(new Set(results.flatMap(({ roles }) => [...roles]))).toEqual(new Set(['follower', 'candidate', 'leader']));
  });
});
