import type { Tables } from '../table.js';

export default {
  'quorate/cache': {
    plain: `Lru Sieve WTinyLfu`,
    rows: {},
  },
  'quorate/cache/fleet': {
    plain: ``,
    rows: {},
  },
} satisfies Tables;
