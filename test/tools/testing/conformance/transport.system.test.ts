import { describe, it } from 'vitest';
import { messagePackCodec } from '../../../../src/entries/codec.ts';
import { transportCases, VirtualClock, type TransportSupports } from '../../../../src/entries/testing.ts';
import { MemoryNetwork } from '../../../../src/entries/transport/memory.ts';
import { budget } from '../../../support/budget.ts';
import { memorySupports } from './memory-supports.ts';
import { runCases } from './run-cases.ts';

const encodingSupports: TransportSupports = { ...memorySupports, copies: true, checksValues: true };

function memoryNetwork(codec: boolean): { open: MemoryNetwork['transport'] } {
  const network = new MemoryNetwork({ maxQueuedMessages: 300, ...(codec ? { codec: messagePackCodec() } : {}) });
  return { open: (id) => network.transport(id) };
}

describe('the memory transport', () => {
  runCases(transportCases({ network: () => memoryNetwork(false) }, memorySupports));
});

describe('the memory transport with a codec', () => {
  runCases(transportCases({ network: () => memoryNetwork(true) }, encodingSupports));
});

describe.each(budget([12], [6, 12, 40]))(
  'a lossy transport with %i ms latency, so that retries arrive late',
  (latencyMs) => {
    const clock = new VirtualClock();
    const network = (): { open: MemoryNetwork['transport'] } => {
      const memory = new MemoryNetwork({ maxQueuedMessages: 300, latencyMs, clock });
      return { open: (id) => memory.transport(id) };
    };
    for (const { name, run } of transportCases({ network, clock }, { ...memorySupports, loss: true })) {
      it(name, () => Promise.all([run(), clock.run(10_000)]));
    }
  },
);
