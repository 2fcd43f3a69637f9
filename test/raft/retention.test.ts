import { describe, expect, it } from 'vitest';
import { Server, type ServerOptions } from './script.ts';

const ENTRIES = 100;
/** Retain between 10 and 40 entries behind a snapshot. */
const LIMITS = { trailingEntries: 10, maxTrailingEntries: 40 };

/** A leader with 100 entries, all applied. `c` has all of them, and `b` has `matchIndex`. */
function leader(matchIndex: number, options: ServerOptions = {}): Server {
  const log = Array.from({ length: ENTRIES - 1 }, () => 1);
  const server = new Server('a', { log, ...LIMITS, ...options });
  server.elect();
  server.stored();
  server.accept('c');
  server.accept('b', matchIndex);
  server.command({ type: 'applied', index: ENTRIES });
  expect(server.state.lastApplied).toBe(ENTRIES);
  return server;
}

/** Takes a snapshot at `index` and returns the first retained index. */
function keptFrom(server: Server, index = ENTRIES): number | undefined {
  return server.command({ type: 'snapshot', index }).outputsOf('checkpoint')[0]?.firstIndex;
}

describe('log retention after a snapshot', () => {
  it('keeps `trailingEntries` entries', () => {
    expect(keptFrom(leader(ENTRIES))).toBe(91);
  });

  it('keeps the entries that a responsive follower still needs', () => {
    expect(keptFrom(leader(70))).toBe(71);
  });

  it('keeps at most `maxTrailingEntries`, even if a follower needs more', () => {
    expect(keptFrom(leader(20))).toBe(61);
    expect(keptFrom(leader(0))).toBe(61);
  });

  it('keeps no extra entries for an unresponsive follower', () => {
    const server = leader(70, { checkQuorum: false });
    for (let beat = 0; beat < 10; beat++) {
      server.accept('c');
      server.pass(10);
    }
    expect(keptFrom(server)).toBe(91);
  });

  it('keeps extra entries for a follower that replied within an election timeout', () => {
    const server = leader(70);
    server.pass(99);
    expect(keptFrom(server)).toBe(71);
  });

  it('keeps the entries that a learner needs', () => {
    const server = leader(ENTRIES, { learners: ['d'] });
    server.accept('d', 80);
    expect(keptFrom(server)).toBe(81);
  });

  it('keeps the entries that the slowest of several members needs', () => {
    const server = leader(70, { learners: ['d', 'e'] });
    server.accept('d', 65);
    server.accept('e', 90);
    expect(keptFrom(server)).toBe(66);
  });

  it('keeps the entries after a snapshot that is being sent to a follower', () => {
    const server = leader(ENTRIES, { learners: ['d'] });
    server.command({ type: 'compacted', index: 75, firstIndex: 76 });
    const refusal = { success: false, prevLogIndex: 99, conflictTerm: 0, conflictIndex: 1, round: 0 } as const;
    const term = server.state.currentTerm;
    const asked = server.receive('d', { type: 'appendEntriesReply', term, ...refusal });
    expect(asked.outputsOf('readSnapshot')).toMatchObject([{ index: 75 }]);
    expect(keptFrom(server)).toBe(76);
  });

  it("never starts before the log's current first index", () => {
    const server = leader(70);
    server.command({ type: 'compacted', index: 85, firstIndex: 86 });
    expect(keptFrom(server)).toBe(86);
  });

  it('never starts before index 1', () => {
    const server = new Server('a', { log: [1, 1, 1], committed: 3, ...LIMITS });
    expect(keptFrom(server, 3)).toBe(1);
  });

  it('keeps exactly `trailingEntries` on a follower', () => {
    const log = Array.from({ length: ENTRIES }, () => 1);
    expect(keptFrom(new Server('a', { log, committed: ENTRIES, ...LIMITS }))).toBe(91);
  });

  it('keeps no entries when both limits are 0', () => {
    expect(keptFrom(leader(0, { trailingEntries: 0, maxTrailingEntries: 0 }))).toBe(ENTRIES + 1);
  });
});

it.each([
  [81, 71],
  [71, 81],
])(
  'overlapping checkpoints that keep the entries from %i and from %i leave only the entries that both keep',
  (first, second) => {
    const server = leader(70);
    server.command({ type: 'compacted', index: 90, firstIndex: first });
    server.command({ type: 'compacted', index: 95, firstIndex: second });
    expect(server.state.log).toMatchObject({ snapshotIndex: 95, firstIndex: 81 });
  },
);
