import type { ReportOptions } from '../../../src/entries/core.ts';
import { counter, MergeState } from '../../../src/entries/merge.ts';
import { answerComparison, beginComparison, RangeSet } from '../../../src/entries/merge/ranges.ts';
import { openMergeReplica } from '../../../src/entries/merge/replica.ts';
import { MemoryNetwork } from '../../../src/entries/transport/memory.ts';
import { Group } from '../../replication/merge/group.ts';
import type { Tables } from '../table.ts';

const shape = { visits: counter() };

/** Opens a new replica whose `maxIncomingBytes` is too small for its peer's state. */
async function dropTransfer(options: ReportOptions): Promise<void> {
  const group = new Group();
  group.maxMessageBytes = 20_000;
  const { data } = await group.open('a', ['a', 'b']);
  for (let i = 0; i < 100; i++) data.tags.add(String(i).padEnd(1000));
  await group.clock.run(100);
  await group.open('b', ['a', 'b'], { maxIncomingBytes: 1000, ...options });
  await group.clock.run(3000);
}

export default {
  'quorate/merge/replica': {
    plain: ``,
    rows: {
      MergeReplica: {
        make: 'made by openMergeReplica',
        fails: 'as openMergeReplica',
        waits: { ready: 'as openMergeReplica' },
      },
      openMergeReplica: {
        make: (more) =>
          openMergeReplica({ transport: new MemoryNetwork().transport('a'), members: {}, shape, ...more }),
        fails: dropTransfer,
        waits: {
          ready: {
            async prepare({ keep }) {
              const transport = new MemoryNetwork().transport('a');
              const replica = keep(await openMergeReplica({ transport, members: { b: null }, shape }));
              return { call: (options) => replica.ready(options) };
            },
          },
        },
      },
    },
  },
  'quorate/merge/ranges': {
    plain: `RangeSet`,
    rows: {
      answerComparison: { make: (more) => answerComparison(new RangeSet(), beginComparison(new RangeSet()), more) },
      beginComparison: { make: (more) => beginComparison(new RangeSet(), more) },
    },
  },
  'quorate/merge': {
    plain: `counter document growingCounter map multiRegister register set`,
    rows: {
      MergeState: { make: (more) => new MergeState(shape, { id: 'a', ...more }) },
    },
  },
} satisfies Tables;
