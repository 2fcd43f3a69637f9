import type { Tables } from '../table.js';

export default {
  'quorate/id': {
    plain: `canonicalIp compareGpids compareMessageIds formatGpid formatMessageId isRestartOf parseGpid parseMessageId`,
    rows: {},
  },
  'quorate/id/node': {
    plain: ``,
    rows: {},
  },
} satisfies Tables;
