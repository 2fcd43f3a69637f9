/**
 * One server process. `GET /` responds after a few milliseconds, `GET /health` returns 200 (503 while draining),
 * `GET /requests` returns the number of requests in flight, and `POST /drain` starts draining. On SIGTERM it finishes
 * its requests and exits.
 */
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { HOST, type FromServer, type Start } from './protocol.ts';

/** Longer than any run, so that a request never races with an idle connection being closed. */
const KEEP_ALIVE_MS = 600_000;
const WORK_MS = 20;

function start({ port, version, broken }: Start): void {
  let draining = false;
  let requests = 0;
  const server = createServer({ keepAliveTimeout: KEEP_ALIVE_MS }, (request, response) => {
    switch (`${request.method} ${request.url}`) {
      case 'GET /':
        requests++;
        response.on('close', () => requests--);
        // Tell the client not to reuse this connection.
        if (draining) response.setHeader('connection', 'close');
        setTimeout(() => response.end(`${version}\n`), WORK_MS * (0.5 + Math.random()));
        break;
      case 'GET /health':
        response.writeHead(draining || broken ? 503 : 200).end();
        break;
      case 'GET /requests':
        response.end(String(requests));
        break;
      case 'POST /drain':
        draining = true;
        response.end();
        break;
      default:
        response.writeHead(404).end();
    }
  });
  server.on('error', ({ message }) => sendToParent({ type: 'failed', message }));
  server.listen(port, HOST, () => sendToParent({ type: 'listening', port: (server.address() as AddressInfo).port }));
  process.on('SIGTERM', () => {
    server.close(() => process.exit(0));
    server.closeIdleConnections();
  });
}

function sendToParent(message: FromServer): void {
  if (process.connected) process.send!(message);
}

process.once('message', (message) => start(message as Start));
process.on('disconnect', () => process.exit(1)); // the client is gone, perhaps killed: do not outlive it
process.on('SIGINT', () => {}); // Ctrl-C signals the whole process group; let the parent stop this process
if (!process.connected) process.exit(1);
