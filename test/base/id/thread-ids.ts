/** A worker thread that makes message ids with the nonce in its `workerData`. */
import { workerData } from 'node:worker_threads';
import { messageIds } from '../../../src/entries/id.ts';
import { localGpid } from '../../../src/entries/id/node.ts';

messageIds(localGpid({ ip: '10.0.0.7', nonce: workerData === true }));
