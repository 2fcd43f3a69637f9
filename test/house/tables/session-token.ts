import type { Tables } from '../table.js';

export default {
  'quorate/session-token': {
    plain: `ReplicaBehindError Session comparePositions formatToken joinTokens parseToken positionsOf splitToken`,
    rows: {},
  },
} satisfies Tables;
