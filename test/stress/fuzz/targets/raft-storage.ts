import type { JournalRecord } from '../../../../src/entries/core.ts';
import type { RaftRecord } from '../../../../src/entries/raft.ts';
import { decodeRecord, encodeRecord, snapshotHeader } from '../../../../src/raft/leader-log/record-codec.ts';
import { concatenate } from '../mutate.ts';
import { configuration } from '../raft-messages.ts';
import type { Random } from '../random.ts';
import { checkSnapshot } from '../snapshots.ts';
import { tryDecode, ensure, ensureSame, isCount, isWellFormed, type Target } from '../target.ts';

/** Fuzzes Raft journal records. The first input byte is the record's journal index. */
export const raftRecord: Target = {
  name: 'raft-record',
  valid(random) {
    const { index, data } = encodeRecord('raft', record(random));
    return concatenate([Uint8Array.of(Math.min(index, 255)), data]);
  },
  check(input) {
    const stored: JournalRecord = { group: 'raft', index: input[0] ?? 0, data: input.subarray(1) };
    const result = tryDecode(() => decodeRecord(stored));
    if (result === undefined) return 'rejected';
    const again = encodeRecord('raft', result.value);
    ensure(again.index === stored.index, `index ${stored.index} became ${again.index}`);
    if (isWellFormed(result.value)) ensureSame('decoded, encoded, decoded', result.value, decodeRecord(again));
    return 'accepted';
  },
};

function record(random: Random): RaftRecord {
  const index = 1 + random.below(255);
  const term = random.count();
  switch (random.below(6)) {
    case 0:
      return { type: 'hardState', term, votedFor: random.oneIn(2) ? null : random.name() };
    case 1:
      return { type: 'identity', identity: random.name(), admitted: random.oneIn(2), introduced: random.oneIn(2) };
    case 2:
      return { type: 'introduced', member: random.name(), identity: random.name() };
    case 3:
      return { type: 'configuration', index, term, data: configuration(random) };
    case 4:
      return { type: 'noop', index, term, data: null };
    default:
      return { type: 'command', index, term, data: random.bytes(random.length(16)) };
  }
}

/** Fuzzes the header of a Raft checkpoint, read in chunks. */
export const raftSnapshot: Target = {
  name: 'raft-snapshot',
  valid(random) {
    const header = { index: 1 + random.below(1e9), term: random.count(), configuration: configuration(random) };
    return concatenate([snapshotHeader.encode(header), random.bytes(random.length(40))]);
  },
  check: (input) =>
    checkSnapshot(input, snapshotHeader, ({ index, term }) => {
      ensure(isCount(index) && index > 0 && isCount(term), 'index and term are counts');
    }),
};
