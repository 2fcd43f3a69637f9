import { isThorough } from '../../support/budget.js';
import { Authority } from '../../io/transport/certificates.js';
import { tcp, tls } from '../../io/transport/stream-bench.js';
import { ws, wss } from '../../io/transport/websocket-kinds.js';
import { attackSuite } from './stream-attacks.js';

const authority = await Authority.create('an authority');

attackSuite('tcp', tcp);
attackSuite('websocket with TLS', wss(authority));
if (isThorough) {
  attackSuite('tls', tls(authority));
  attackSuite('websocket', ws());
}
