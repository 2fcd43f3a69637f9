import { describe, expect, it } from 'vitest';
import { seededRandom } from '../../../src/entries/core.ts';
import * as primaryBackup from '../../../src/entries/primary-backup.ts';
import type { RaftState } from '../../../src/entries/raft.ts';
import { VirtualClock } from '../../../src/entries/testing.ts';
import { Driver } from '../../../src/host/driver/driver.ts';
import { raftElectionMessages, RandomInputs, SMALL_LIMITS } from '../../raft/random-inputs.ts';
import { entry, Server } from '../../raft/script.ts';
import { seedsFor } from '../../support/budget.ts';
import { brokenInvariant } from '../broken-invariant.ts';
import { namingSeed } from '../seeds.ts';

const follower = (): Server => new Server('a', { log: [1, 1, 1], term: 2, votedFor: 'b', committed: 2 });

describe('the invariants of a leader-based log', () => {
  it.each<[string, Partial<RaftState>]>([
    ['the term never falls', { currentTerm: 1 }],
    ['one vote per term', { votedFor: 'c' }],
    ['one vote per term', { votedFor: null }],
    ['the commit index never falls', { commitIndex: 1 }],
    ['committed entries are in the log', { commitIndex: 4, applying: 4 }],
    ['applied entries are committed', { applying: 3 }],
  ])('reports the broken invariant "%s" if a step changes the state to %j', (name, change) => {
    const server = follower();
    server.machine.step({ type: 'wake' }, 0);
    Object.assign(server.state, change);
    expect(() => server.step({ type: 'wake' })).toThrow(brokenInvariant(name));
  });

  it.each([
    ['the log has no gap', 5],
    ['committed entries never change', 2],
  ])('reports the broken invariant "%s" if a misplaced entry %i bypasses the parser', (name, index) => {
    expect(() => follower().append('b', { entries: [entry(index, 2)] })).toThrow(brokenInvariant(name));
  });

  it('lets primary-backup apply uncommitted entries only in asynchronous mode', () => {
    const applyEarly = (acks: number) => (): void => {
      const options = { id: 'a', acks };
      const machine = primaryBackup.create(options, { ...primaryBackup.initialState(options), applying: 1 });
      machine.step({ type: 'wake' }, 0);
      machine.take();
    };
    expect(applyEarly(0)).not.toThrow();
    expect(applyEarly(1)).toThrow(brokenInvariant('applied entries are committed'));
  });

  it("a violation stops the driver before the step's effects are carried out", async () => {
    const { machine, state } = follower();
    const effects: unknown[] = [];
    const record = (effect: unknown): void => void effects.push(effect);
    const store = async (writes: unknown): Promise<void> => record(writes);
    const clock = new VirtualClock();
    const errors: unknown[] = [];
    const failed = (error: unknown): void => void errors.push(error);
    const driver = new Driver({ machine, clock, send: record, deliver: record, store, failed });
    state.applying = 3;
    const message = { type: 'requestVote', term: 3, lastLogIndex: 3, lastLogTerm: 1, transfer: true } as const;
    driver.input({ type: 'message', from: 'c', message });
    await clock.advance(1000);
    expect(errors).toEqual([brokenInvariant('applied entries are committed')]);
    expect(effects).toEqual([]);
  });

  it('does not lead on forged votes while a snapshot is about to replace the log', () => {
    const server = follower();
    const { configuration } = server;
    const chunk = { configuration, offset: 0, data: Uint8Array.of(1), done: true };
    server.receive('b', { type: 'installSnapshot', term: 2, lastIncludedIndex: 3, lastIncludedTerm: 2, ...chunk });
    server.passToWake();
    server.receive('b', { type: 'preVoteReply', term: 2, campaignTerm: 3, granted: true });
    server.receive('b', { type: 'requestVoteReply', term: 3, voteGranted: true });
    server.stored();
    server.accept('b');
    server.command({ type: 'installed', index: 3 });
    expect(server.state).toMatchObject({ role: 'follower', currentTerm: 3, commitIndex: 3 });
  });

  it('no invariant is violated under random inputs', () => {
    const run = (seed: number): void => {
      const { machine, state } = new Server('a', { ...SMALL_LIMITS, seed, log: [1, 1, 1] });
      new RandomInputs(seededRandom(seed), () => state, raftElectionMessages).drive(machine);
    };
    expect(() => seedsFor(10, 300).map(namingSeed(run))).not.toThrow();
  });
});
