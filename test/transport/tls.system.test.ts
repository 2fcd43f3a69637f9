import { openTcpTransport } from '../../src/entries/transport/tcp.ts';
import { isThorough } from '../support/budget.ts';
import { renewalSuite } from './renewal-suite.ts';
import { tls } from './stream-bench.ts';
import { streamSuite } from './stream-suite.ts';
import { authority } from './tls-setup.ts';

if (isThorough) streamSuite('tls', tls(authority));
renewalSuite('tls', openTcpTransport);
