import { isThorough } from '../../support/budget.ts';
import { Authority } from '../../transport/certificates.ts';
import { tcp, tls } from '../../transport/stream-bench.ts';
import { ws, wss } from '../../transport/websocket-kinds.ts';
import { attackSuite } from './stream-attacks.ts';

const authority = await Authority.create('an authority');

attackSuite('tcp', tcp);
attackSuite('websocket with TLS', wss(authority));
if (isThorough) {
  attackSuite('tls', tls(authority));
  attackSuite('websocket', ws());
}
