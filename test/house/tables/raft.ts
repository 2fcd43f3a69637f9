import { RaftNode, seedNewCluster } from '../../../src/entries/raft.js';
import { MemoryJournal } from '../../../src/entries/storage/memory.js';
import { logRow, MACHINE, onLoneLeader } from '../../replication/log/house-scenes.js';
import type { Tables } from '../table.js';

const open = (options: Parameters<typeof RaftNode.open>[0]) => RaftNode.open({ ...options, maxUncommittedBytes: 100 });

export default {
  'quorate/raft': {
    plain: `checkSeed configurationOf isEntry parseMessage raftCodec replay replaySnapshot`,
    rows: {
      RaftNode: logRow(open, {
        transferLeadership: onLoneLeader(open, (node, other) => (options) => node.transferLeadership(other, options)),
        drained: onLoneLeader(open, async (node) => {
          node.propose(new Uint8Array(30)).catch(() => {});
          await new Promise(setImmediate);
          await node.propose(new Uint8Array(30)).catch(() => {});
          return (options) => node.drained(options);
        }),
      }),
      seedNewCluster: {
        make: (more) =>
          seedNewCluster(new MemoryJournal(), new MemoryJournal(), { node: 'a', members: { a: null }, ...more }).catch(
            () => 'the source is empty',
          ),
      },
      create: { make: MACHINE },
      RaftMachine: { make: MACHINE },
      initialState: { make: MACHINE },
    },
  },
} satisfies Tables;
