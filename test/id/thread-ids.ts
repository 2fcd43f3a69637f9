/** A worker thread that posts its first message id, or the code of the error. `workerData` says which gpid it uses. */
import { parentPort, workerData } from 'node:worker_threads';
import type { QuorateError } from '../../src/entries/core.ts';
import { messageIds } from '../../src/entries/id.ts';
import { localGpid } from '../../src/entries/id/node.ts';

const { gpid, ...options } = workerData as { gpid?: string; nonce?: boolean };
try {
  parentPort!.postMessage(messageIds(gpid ?? localGpid({ ip: '10.0.0.7', port: 4100, ...options })).next());
} catch (error) {
  parentPort!.postMessage((error as QuorateError).code);
}
