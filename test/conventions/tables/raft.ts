import { RaftNode, seedNewCluster } from '../../../src/entries/raft.ts';
import { MemoryJournal } from '../../../src/entries/storage/memory.ts';
import { leaderLogRow, MACHINE } from '../../host/log/house-scenes.ts';
import type { Tables } from '../table.ts';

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
