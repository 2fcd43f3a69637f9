import { execFileSync } from 'node:child_process';
import { MessageChannel } from 'node:worker_threads';
import { describe, expect, it } from 'vitest';
import { PortTransport } from '../../../examples/custom-transport/port-transport.ts';
import { transportCases, type TransportNetwork } from '../../../src/entries/testing.ts';
import { runCases } from '../../tools/testing/conformance/run-cases.ts';

/** Runs all transports in one thread: a port behaves the same wherever its other end is. */
function network(): TransportNetwork {
  const open: PortTransport[] = [];
  return {
    open(id) {
      const transport = new PortTransport(id);
      for (const other of open) {
        if (other.id === id) continue;
        const { port1, port2 } = new MessageChannel();
        other.connect(id, port1);
        transport.connect(other.id, port2);
      }
      const close = transport.close.bind(transport);
      transport.close = () => (open.splice(0, open.length, ...open.filter((one) => one !== transport)), close());
      open.push(transport);
      return transport;
    },
  };
}

describe('a transport over message ports', () => {
  runCases(
    transportCases(
      { network },
      {
        ordered: true,
        loss: false,
        duplicates: false,
        notices: true,
        addresses: false,
        copies: true,
        checksValues: false, // ports accept values that are not valid messages
        queuedMessages: 1024,
        reopens: true,
      },
    ),
  );
});

describe('the custom-transport example', () => {
  const OUTPUT = 'stored 20 values on a, b, c, each in a thread of its own\nread back 20 of 20\n';

  it('stores values on three servers, reads them back, and exits', () => {
    const args = ['--conditions=quorate-source', 'examples/custom-transport/main.ts'];
    expect(execFileSync(process.execPath, args, { encoding: 'utf8' })).toBe(OUTPUT);
  });
});
