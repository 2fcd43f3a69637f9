/**
 * Forks two `node:cluster` workers that each listen on their own free ports, and sends their addresses to the parent.
 */
import cluster from 'node:cluster';
import { openTcpTransport } from '../../src/entries/transport/tcp.ts';
import { openWebSocketTransport } from '../../src/entries/transport/websocket/node.ts';

if (cluster.isPrimary) {
  const workerAddresses: unknown[] = [];
  cluster.on('message', (_worker, addresses: unknown) => {
    workerAddresses.push(addresses);
    if (workerAddresses.length < 2) return;
    process.send!(workerAddresses);
    for (const worker of Object.values(cluster.workers!)) worker!.kill();
  });
  for (let i = 0; i < 2; i++) cluster.fork();
} else {
  const options = { id: 'a', cluster: 'test', listen: { host: '127.0.0.1', port: 0 } };
  const transports = [await openTcpTransport(options), await openWebSocketTransport(options)];
  process.send!(transports.map(({ address }) => address));
}
