import { openWebSocketTransport } from '../../../src/entries/transport/websocket/node.js';
import { isThorough } from '../../support/budget.js';
import { Authority } from './certificates.js';
import { renewalSuite } from './renewal-suite.js';
import { streamSuite } from './stream-suite.js';
import { platformWebSockets, ws, wss } from './websocket-kinds.js';

streamSuite('websocket', ws());
renewalSuite('websocket with TLS', openWebSocketTransport);
if (isThorough) {
  streamSuite('websocket with TLS', wss(await Authority.create('an authority')));
  for (const [name, constructor] of platformWebSockets) {
    streamSuite(`websocket, dialed by one ${name}`, ws(constructor));
  }
}
