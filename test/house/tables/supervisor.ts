import type { Tables } from '../table.js';

export default {
  'quorate/supervisor': {
    plain: `notifySupervisor`,
    rows: {},
  },
} satisfies Tables;
