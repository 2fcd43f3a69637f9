/**
 * Names that never repeat: the gpid, which names one run of one process, and message ids, which are a gpid and a counter.
 * No server, no coordination, no state on disk. `quorate/id/node` has the gpid of the running process.
 *
 * @module id
 */
export { compareGpids, formatGpid, isRestartOf, parseGpid, type Gpid } from '../base/id/gpid.js';
export { canonicalIp } from '../base/id/ip.js';
export { compareMessageIds, formatMessageId, messageIds, parseMessageId } from '../base/id/message-id.js';
export type { MessageId, MessageIds, MessageIdsOptions } from '../base/id/message-id.js';
