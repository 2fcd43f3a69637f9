import { ZabNode } from '../../../src/entries/zab.js';
import { leaderLogRow, MACHINE } from '../../replication/log/house-scenes.js';
import type { Tables } from '../table.js';

export default {
  'quorate/zab': {
    plain: `parseMessage`,
    rows: {
      ZabNode: leaderLogRow((options) => ZabNode.open(options)),
      create: { make: MACHINE },
      ZabMachine: { make: MACHINE },
      initialState: { make: MACHINE },
    },
  },
} satisfies Tables;
