import type { Tables } from '../table.js';

export default {
  'quorate/resilience': {
    plain: `PolicyOrderError RefusedError gcra isOutOfTime isOwnFault isSafeToRepeat isSameEverywhere slidingCounter
      slidingLog`,
    rows: {},
  },
} satisfies Tables;
