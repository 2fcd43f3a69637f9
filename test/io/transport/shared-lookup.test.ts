import dns, { type LookupAddress } from 'node:dns';
import { expect, it, onTestFinished, vi } from 'vitest';
import { openTcpTransport } from '../../../src/entries/transport/tcp.js';
import { openWebSocketTransport } from '../../../src/entries/transport/websocket/node.js';
import { sharedLookup } from '../../../src/io/transport/tcp/shared-lookup.js';

type Answer = (error: null, addresses: LookupAddress[]) => void;

it.each([
  ['TCP', openTcpTransport],
  ['WebSocket', openWebSocketTransport],
] as const)(
  'repeated %s dials start at most two DNS lookups, and can use the lookup result of an abandoned dial',
  async (_, open) => {
    await using a = await open({ id: 'a', cluster: 'x', listen: { host: '127.0.0.1', port: 0 } });
    await using b = await open({ id: 'b', cluster: 'x', listen: null, handshakeTimeoutMs: 60_000 });
    const answers: Answer[] = [];
    const hold = (_host: string, _options: unknown, answer: Answer): void => void answers.push(answer);
    const lookup = vi.spyOn(dns, 'lookup').mockImplementation(hold as never);
    onTestFinished(() => lookup.mockRestore());
    for (let dial = 0; dial < 5; dial++) {
      b.setAddress('a', null);
      b.setAddress('a', a.address!.replace('127.0.0.1', 'localhost'));
      await new Promise(setImmediate);
    }
    expect(answers).toHaveLength(2);
    answers[0]!(null, [{ address: '127.0.0.1', family: 4 }]);
    await b.connected('a');
  },
);

it('each finished DNS lookup allows exactly one new lookup to start', () => {
  const answers: Answer[] = [];
  const hold = (_host: string, _options: unknown, answer: Answer): void => void answers.push(answer);
  const spy = vi.spyOn(dns, 'lookup').mockImplementation(hold as never);
  onTestFinished(() => spy.mockRestore());
  const lookup = sharedLookup();
  const started = [0, 1, 2].map((finishing) => {
    for (let dial = 0; dial < 5; dial++) lookup('localhost', {}, () => {});
    answers[finishing]!(null, []);
    return answers.length;
  });
  expect(started).toEqual([2, 3, 4]);
});
