import { expect, it } from 'vitest';
import { encodeDelta } from '../../../src/replication/merge/delta-codec.ts';
import { encodeRecords, replayInto } from '../../../src/replication/merge/replica/records.ts';
import { IncomingTransfers } from '../../../src/replication/merge/replica/transfers.ts';
import { MergeStore, type Delta } from '../../../src/replication/merge/store.ts';

function deltaOf(actor: string): Delta {
  const store = new MergeStore();
  store.write(actor, ['key'], new Uint8Array(1), []);
  return { context: store.context, entries: [] };
}

it.each([[['c']], [['c', 'd']]])(
  'journal replay skips a transfer truncated by a crash, but applies the later transfer %j',
  (later) => {
    const store = new MergeStore();
    const torn = encodeRecords(['a', 'b'].map(deltaOf)).slice(0, 1);
    [...torn, ...encodeRecords(later.map(deltaOf))].forEach(replayInto(store));
    expect(['a', 'b', 'c', 'd'].filter((actor) => store.isKnown(actor))).toEqual(later);
  },
);

it('a duplicated transfer part is not mistaken for the next part', () => {
  const transfers = new IncomingTransfers(1_000_000);
  const parts = ['a', 'b'].map((actor, number) => ({
    transfer: 't',
    number,
    after: new Uint8Array(),
    isLast: number === 1,
    delta: new Uint8Array(encodeDelta(deltaOf(actor))),
  }));
  transfers.add('peer', parts[0]!);
  transfers.add('peer', parts[0]!);
  expect(transfers.add('peer', parts[1]!)).toEqual(parts.map(({ delta }) => delta));
});
