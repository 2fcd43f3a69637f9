import { describe, expect, it } from 'vitest';
import { InvalidOptionError } from '../../src/entries/core.ts';
import { create, initialState, type RaftNodeOptions, type RaftOptions } from '../../src/entries/raft.ts';
import { MemoryJournal } from '../../src/entries/storage/memory.ts';
import { MemoryNetwork } from '../../src/entries/transport/memory.ts';
import type { ResolvedNodeOptions } from '../../src/raft/leader-log/node/options.ts';
import { resolveNodeOptions } from '../../src/raft/node-options.ts';
import { resolveOptions } from '../../src/raft/options.ts';
import { Notebook } from './node-cluster.ts';

describe('Raft machine options', () => {
  it('derives dependent defaults from `electionTimeoutMs` and `trailingEntries`', () => {
    expect(resolveOptions({ id: 'a', electionTimeoutMs: 300, trailingEntries: 20_000 })).toMatchObject({
      heartbeatIntervalMs: 30,
      stalledWriteMs: 300,
      maxTrailingEntries: 200_000,
    });
  });

  it('defaults `maxTrailingEntries` to 100,000 even when `trailingEntries` is small', () => {
    expect(resolveOptions({ id: 'a', trailingEntries: 1 })).toMatchObject({ maxTrailingEntries: 100_000 });
  });

  it('has safe defaults', () => {
    expect(resolveOptions({ id: 'a' })).toMatchObject({
      preVote: true,
      checkQuorum: true,
      leaseReads: false,
      electionPriority: 1,
      maxClockDrift: 0.1,
      electionTimeoutMs: 1000,
      trailingEntries: 10_000,
      maxTrailingEntries: 100_000,
      maxInflightBytes: 8 * 1024 * 1024,
    });
  });

  it.each<[keyof RaftOptions, unknown]>([
    ['electionPriority', -0.1],
    ['electionPriority', 1.1],
    ['electionPriority', Number.NaN],
    ['leaseReads', 1],
    ['maxClockDrift', -0.1],
    ['maxClockDrift', 1.5],
    ['maxInflightBytes', 0],
    ['maxInflightBytes', 1.5],
    ['maxTrailingEntries', -1],
    ['trailingEntries', -1],
    ['incarnation', -1],
    ['incarnation', 0.5],
    ['maxPendingReads', 0],
    ['heartbeatIntervalMs', 501],
    ['electionTimeoutMs', 0],
    ['electionTimeoutMs', '300'],
    ['trailingEntries', '300'],
    ['id', ''],
  ])('rejects %s = %s', (option, value) => {
    const options = { id: 'a', [option]: value };
    const check = (): unknown => initialState(options);
    expect(check).toThrow(InvalidOptionError);
    expect(check).toThrow(new RegExp(`\\b${option}\\b`));
  });

  it.each<Partial<RaftOptions>>([
    { electionPriority: 0 },
    { electionPriority: 0.5 },
    { maxClockDrift: 0 },
    { maxClockDrift: 1 },
    { maxInflightBytes: 1 },
    { trailingEntries: 0 },
    { trailingEntries: 3, maxTrailingEntries: 3 },
    { leaseReads: true },
    { checkQuorum: false },
    { incarnation: Number.MAX_SAFE_INTEGER },
    { heartbeatIntervalMs: 500 },
  ])('accepts %j', (options) => {
    expect(resolveOptions({ id: 'a', ...options })).toMatchObject(options);
  });

  it('rejects `maxTrailingEntries` below `trailingEntries`', () => {
    expect(() => resolveOptions({ id: 'a', trailingEntries: 10, maxTrailingEntries: 9 })).toThrow(/maxTrailingEntries/);
  });

  it('rejects `leaseReads` without `checkQuorum`', () => {
    expect(() => resolveOptions({ id: 'a', leaseReads: true, checkQuorum: false })).toThrow(/leaseReads.*checkQuorum/s);
  });

  it('validates the options in create() too', () => {
    expect(() => create({ id: 'a', electionPriority: 2 }, initialState({ id: 'a' }))).toThrow(InvalidOptionError);
  });
});

describe('RaftNode options', () => {
  function resolved(options: Partial<RaftNodeOptions<string>> = {}): ResolvedNodeOptions<string> {
    const transport = new MemoryNetwork().transport('a');
    return resolveNodeOptions({ transport, journal: new MemoryJournal(), stateMachine: new Notebook(), ...options });
  }

  it('has the documented defaults', () => {
    expect(resolved({ electionTimeoutMs: 300 })).toMatchObject({
      group: 'raft',
      callTimeoutMs: 3000,
      snapshotEveryEntries: 100_000,
      snapshotEveryBytes: 256 * 1024 * 1024,
      forwardProposals: false,
      tuning: { trailingEntries: 10_000, maxUncommittedBytes: 16 * 1024 * 1024 },
    });
  });

  it('defaults `trailingEntries` to a tenth of `snapshotEveryEntries`, up to its maximum', () => {
    expect(resolved({ snapshotEveryEntries: 50 }).tuning.trailingEntries).toBe(5);
    expect(resolved({ maxTrailingEntries: 70 }).tuning.trailingEntries).toBe(70);
  });

  it('generates a different incarnation on each start', () => {
    expect(resolved().tuning.incarnation).not.toBe(resolved().tuning.incarnation);
  });
});
