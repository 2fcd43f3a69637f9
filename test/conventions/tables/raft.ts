import { RaftNode, seedNewCluster } from '../../../src/entries/raft.js';
import { MemoryJournal } from '../../../src/entries/storage/memory.js';
import { leaderLogRow, MACHINE } from '../../replication/log/house-scenes.js';
import type { Tables } from '../table.js';

export default {
  'quorate/raft': {
    plain: `checkSeed configurationOf isEntry parseMessage raftCodec replay replaySnapshot`,
    rows: {
      RaftNode: leaderLogRow((options) => RaftNode.open(options)),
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
