/*
 * Sends heartbeats to a peer process and monitors it. Usage: `heartbeats-process.ts OPTIONS`, with the options as JSON.
 * Prints events as JSON lines. `block FILE` on stdin blocks the event loop until that file exists. SIGTERM shuts it
 * down gracefully, and it exits when stdin closes.
 */
import { existsSync } from 'node:fs';
import { createInterface } from 'node:readline';
import { Heartbeats, type HeartbeatsEvents } from '../../../src/entries/detector/heartbeats.ts';
import { localGpid } from '../../../src/entries/id/node.ts';
import { openTcpTransport } from '../../../src/entries/transport/tcp.ts';

export interface HeartbeatsProcessOptions {
  readonly id: string;
  readonly port: number;
  readonly intervalMs: number;
  /** The id of the peer process, which listens at `address`. */
  readonly peer: string;
  readonly address: string;
}

const { id, port, intervalMs, peer, address } = JSON.parse(process.argv[2]!) as HeartbeatsProcessOptions;
const printJson = (line: object): void => void process.stdout.write(`${JSON.stringify(line)}\n`);
const listen = { host: '127.0.0.1', port };
const transport = await openTcpTransport({ id, cluster: 'test', listen, reconnectMinMs: 10, reconnectMaxMs: 100 });
const heartbeats = new Heartbeats({ transport, gpid: localGpid({ ip: '127.0.0.1', port }), intervalMs });
for (const event of [
  'trusted',
  'suspected',
  'restarted',
  'stopped',
  'paused',
  'error',
] satisfies (keyof HeartbeatsEvents)[])
  heartbeats.on(event, (value: unknown) => printJson({ event, value }));
transport.setAddress(peer, address);
heartbeats.watch(peer);
heartbeats.beatTo(peer);

const input = createInterface({ input: process.stdin });
input.on('line', (line) => {
  const file = line.slice('block '.length);
  while (!existsSync(file));
});
const close = (): Promise<void> => heartbeats.close().then(() => transport.close());
input.once('close', () => void close());
process.once('SIGTERM', () => {
  void heartbeats
    .stop()
    .then(close)
    .then(() => input.close());
});
