/**
 * Unique ids that need no server, coordination or disk. A gpid (global process id) identifies one run of one process. A
 * message id is a gpid plus a counter. `quorate/id/node` provides the gpid of the running process.
 *
 * @module id
 */
export { compareGpids, formatGpid, isRestartOf, parseGpid, type Gpid, type WithGpidOrText } from '../id/gpid.ts';
export { canonicalIp } from '../id/ip.ts';
export { compareMessageIds, formatMessageId, messageIds, parseMessageId } from '../id/message-id.ts';
export type { MessageId, MessageIdLike, MessageIds, MessageIdsOptions } from '../id/message-id.ts';
export { MalformedError } from '../core/errors.ts';
