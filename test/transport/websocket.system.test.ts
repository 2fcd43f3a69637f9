import { openWebSocketTransport } from '../../src/entries/transport/websocket/node.ts';
import { isThorough } from '../support/budget.ts';
import { Authority } from './certificates.ts';
import { renewalSuite } from './renewal-suite.ts';
import { streamSuite } from './stream-suite.ts';
import { platformWebSockets, ws, wss } from './websocket-kinds.ts';

streamSuite('websocket', ws());
renewalSuite('websocket with TLS', openWebSocketTransport);
if (isThorough) {
  streamSuite('websocket with TLS', wss(await Authority.create('an authority')));
  for (const [name, constructor] of platformWebSockets) {
    streamSuite(`websocket, dialed by one ${name}`, ws(constructor));
  }
}
