import type { JournalRecord } from '../../../../src/entries/core.ts';
import type { MultiPaxosRecord } from '../../../../src/paxos/multi-paxos/entry.ts';
import { decodeRecord, encodeRecords, snapshotHeader } from '../../../../src/paxos/multi-paxos/record-codec.ts';
import { anyBallot, anyEntry, anyMembership } from '../multi-paxos-messages.ts';
import { concatenate } from '../mutate.ts';
import type { Random } from '../random.ts';
import { checkSnapshot } from '../snapshots.ts';
import { tryDecode, ensure, ensureSame, isWellFormed, type Target } from '../target.ts';

/** Fuzzes Multi-Paxos journal records. The first input byte is the record's journal index. */
export const multiPaxosRecord: Target = {
  name: 'multi-paxos-record',
  valid(random) {
    const { index, data } = encodeRecords('paxos', [record(random)])[0]!;
    return concatenate([Uint8Array.of(index), data]);
  },
  check(input) {
    const stored: JournalRecord = { group: 'paxos', index: input[0] ?? 0, data: input.subarray(1) };
    const result = tryDecode(() => decodeRecord(stored));
    if (result === undefined) return 'rejected';
    const again = encodeRecords('paxos', [result.value])[0]!;
    ensure(again.index === stored.index, `index ${stored.index} became ${again.index}`);
    if (isWellFormed(result.value)) ensureSame('decoded, encoded, decoded', result.value, decodeRecord(again));
    return 'accepted';
  },
};

function record(random: Random): MultiPaxosRecord {
  const ballot = anyBallot(random);
  switch (random.below(8)) {
    case 0:
      return { type: 'ballots', promised: ballot, begun: random.oneIn(2) ? null : anyBallot(random), chosenIndex: 3 };
    case 1:
      return {
        type: 'founding',
        membership: anyMembership(random),
        identity: random.name(),
        admitted: random.oneIn(2),
      };
    case 2:
      return { type: 'introduced' };
    case 3:
      return { type: 'acquaintance', member: random.name(), identity: random.name() };
    default: {
      const entry = anyEntry(random, 1 + random.below(1e9), ballot);
      return { type: 'vote', number: 1 + random.below(255), ballot, entry, chosenIndex: random.count() };
    }
  }
}

/** Fuzzes the header of a Multi-Paxos checkpoint, read in chunks. */
export const multiPaxosSnapshot: Target = {
  name: 'multi-paxos-snapshot',
  valid(random) {
    const index = 1 + random.below(1e9);
    const firstIndex = 1 + random.below(index + 1);
    const header = { index, firstIndex, voteCount: random.count(), membership: anyMembership(random) };
    return concatenate([snapshotHeader.encode(header), random.bytes(random.length(40))]);
  },
  check: (input) =>
    checkSnapshot(input, snapshotHeader, ({ index, firstIndex }) => {
      ensure(index > 0 && firstIndex > 0 && firstIndex <= index + 1, 'what stays begins behind nothing that is gone');
    }),
};
