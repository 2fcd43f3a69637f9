/** A worker thread that sends hourly heartbeats to its parent. `workerData` is the nonce of its gpid. */
import { parentPort, workerData } from 'node:worker_threads';
import { Heartbeats } from '../../../src/entries/detector/heartbeats.ts';
import { localGpid } from '../../../src/entries/id/node.ts';
import { openPortTransport } from '../../../src/entries/transport/worker.ts';

const transport = openPortTransport({ id: 'thread', cluster: 'test', ports: { pool: parentPort! } });
const gpid = localGpid({ ip: '127.0.0.1', nonce: workerData as number | boolean });
new Heartbeats({ transport, gpid, intervalMs: 3_600_000 }).beatTo('pool');
parentPort!.on('message', () => {}).ref(); // runs until it is terminated
