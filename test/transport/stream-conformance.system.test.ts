import { describe } from 'vitest';
import { transportCases, type TransportSupports } from '../../src/entries/testing.ts';
import { isThorough } from '../support/budget.ts';
import { memorySupports } from '../tools/testing/conformance/memory-supports.ts';
import { runCases } from '../tools/testing/conformance/run-cases.ts';
import { Authority } from './certificates.ts';
import { LOOPBACK, tcp, tls, type StreamKind } from './stream-bench.ts';
import { platformWebSockets, ws, wss } from './websocket-kinds.ts';

const supports: TransportSupports = {
  ...memorySupports,
  addresses: true,
  copies: true,
  checksValues: true,
  queuedMessages: 64,
};
const limits = { maxFrameBytes: 2 << 20, maxQueuedBytes: 4 << 20, reconnectMinMs: 5 };

function conformance(name: string, kind: StreamKind, secret?: string): void {
  const common = { cluster: 'test', listen: LOOPBACK, ...limits, ...(secret === undefined ? {} : { secret }) };
  describe(name, () => {
    runCases(transportCases({ network: () => ({ open: (id) => kind.open({ id, ...common }) }) }, supports));
  });
}

const authority = await Authority.create('an authority');
const secret = 'a secret of twenty-seven bytes';

conformance('TCP with TLS', tls(authority));
conformance('WebSocket with TLS and a secret', wss(authority), secret);
if (isThorough) {
  conformance('TCP with a secret', tcp, secret);
  conformance('WebSocket', ws());
  for (const [name, constructor] of platformWebSockets) {
    conformance(`WebSocket, dialed by one ${name}`, ws(constructor));
  }
}
