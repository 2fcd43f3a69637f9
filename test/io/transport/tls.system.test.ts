import { openTcpTransport } from '../../../src/entries/transport/tcp.js';
import { isThorough } from '../../support/budget.js';
import { renewalSuite } from './renewal-suite.js';
import { tls } from './stream-bench.js';
import { streamSuite } from './stream-suite.js';
import { authority } from './tls-setup.js';

if (isThorough) streamSuite('tls', tls(authority));
renewalSuite('tls', openTcpTransport);
