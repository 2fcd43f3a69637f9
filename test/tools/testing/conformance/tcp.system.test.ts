import { describe } from 'vitest';
import { transportCases, type TransportSupports } from '../../../../src/entries/testing.ts';
import { openTcpTransport } from '../../../../src/entries/transport/tcp.ts';
import { memorySupports } from './memory-supports.ts';
import { runCases } from './run-cases.ts';

const encodingSupports: TransportSupports = { ...memorySupports, copies: true, checksValues: true };

describe('the TCP transport', () => {
  const limits = { maxFrameBytes: 2 << 20, maxQueuedBytes: 4 << 20, reconnectMinMs: 5 };
  const listen = { host: '127.0.0.1', port: 0 };
  const setup = {
    network: () => ({ open: (id: string) => openTcpTransport({ id, cluster: 'test', listen, ...limits }) }),
  };
  runCases(transportCases(setup, { ...encodingSupports, addresses: true, queuedMessages: 64 }));
});
