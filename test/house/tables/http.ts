import type { Tables } from '../table.js';

export default {
  'quorate/http': {
    plain: `NoAnswerError NoServerError`,
    rows: {},
  },
  'quorate/http/node': {
    plain: `fetchListener`,
    rows: {},
  },
} satisfies Tables;
