import { messageIds } from '../../../src/entries/id.ts';
import { localGpid } from '../../../src/entries/id/node.ts';
import type { Tables } from '../table.ts';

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
