import { messageIds } from '../../../src/entries/id.js';
import { localGpid } from '../../../src/entries/id/node.js';
import type { Tables } from '../table.js';

export default {
  'quorate/id': {
    plain: `canonicalIp compareGpids compareMessageIds formatGpid formatMessageId isRestartOf parseGpid parseMessageId`,
    rows: { messageIds: { make: (more) => messageIds(localGpid({ ip: '10.0.0.1' }), more) } },
  },
  'quorate/id/node': {
    plain: ``,
    rows: { localGpid: { make: (more) => localGpid({ ip: '10.0.0.1', ...more }) } },
  },
} satisfies Tables;
