import { ZabNode } from '../../../src/entries/zab.ts';
import { leaderLogRow, MACHINE } from '../../host/log/house-scenes.ts';
import type { Tables } from '../table.ts';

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
