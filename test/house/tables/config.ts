import type { Tables } from '../table.js';

export default {
  'quorate/config': {
    plain: `ConfigError Secret defaults secret sharedSettings`,
    rows: {},
  },
  'quorate/config/node': {
    plain: `flags`,
    rows: {},
  },
} satisfies Tables;
