import type { Tables } from '../table.js';

export default {
  'quorate/raft': {
    plain: `checkSeed configurationOf isEntry parseMessage raftCodec replay replaySnapshot`,
    rows: {},
  },
} satisfies Tables;
