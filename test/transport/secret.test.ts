import { afterEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import type { QuorateError } from '../../src/entries/core.ts';
import { nextTurn } from '../support/next-turn.ts';
import { Relay } from '../support/relay.ts';
import { spinUntil } from '../support/until.ts';
import { controlFramesIn, helloFrame, StreamBench, tcp, untilRefused } from './stream-bench.ts';
import { watch } from './transport-suite.ts';

const secret = 'a secret of twenty-seven bytes';

describe('shared secret authentication', () => {
  const bench = new StreamBench(tcp);
  const relays: Relay[] = [];

  async function relayTo(address: string): Promise<Relay> {
    const relay = await Relay.open(address, { record: true });
    relays.push(relay);
    return relay;
  }

  afterEach(async () => {
    await bench.reset();
    await Promise.all(relays.splice(0).map((relay) => relay.close()));
  });

  it('exchanges messages without ever sending the secret', async () => {
    const a = await bench.node('a', { secret });
    const relay = await relayTo(a.address!);
    const b = await bench.node('b', { secret, listen: null, addresses: { a: relay.address } });
    const atA = watch(a.channel('c'), (from) => a.channel('c').send(from, 'answer'));
    const atB = watch(b.channel('c'));
    await b.connected('a');
    b.channel('c').send('a', 'question');
    await Promise.all([atA.count(1), atB.count(1)]);
    const sent = Buffer.concat([...relay.passed.up, ...relay.passed.down]);
    expect(sent.includes(secret)).toBe(false);
  });

  it('settles on one stable connection when both nodes dial at once', async () => {
    for (let round = 0; round < 30; round++) {
      const [a, b] = await Promise.all([bench.node('a', { secret }), bench.node('b', { secret })]);
      const [atA, atB] = [watch(a.channel('c')), watch(b.channel('c'))];
      a.setAddress('b', b.address);
      b.setAddress('a', a.address);
      await Promise.all([a.connected('b'), b.connected('a')]);
      expect([a.channel('c').send('b', round), b.channel('c').send('a', round)]).toEqual([true, true]);
      await Promise.all([atA.count(1), atB.count(1)]);
      expect([atA.peerEvents, atB.peerEvents]).toEqual([['b up'], ['a up']]);
      await bench.reset();
    }
  });

  it('rejects a mismatched secret, counting every attempt but reporting once on each side', async () => {
    const [atA, atB]: [QuorateError[], QuorateError[]] = [[], []];
    const a = await bench.node('a', { secret, onConnectionProblem: (error) => atA.push(error) });
    const other = `${secret}!`;
    const b = await bench.client('b', [a], { secret: other, onConnectionProblem: (error) => atB.push(error) });
    await untilRefused(a, 'refused-by-peer', 3); // the dialer verifies first, and sends its reason before closing
    expect(b.status().refused.unauthenticated).toBeGreaterThanOrEqual(3);
    expect(atB).toMatchObject([{ code: 'connection-refused', reason: 'unauthenticated' }]);
    expect(atA).toMatchObject([{ reason: 'refused-by-peer', message: expect.stringContaining('unauthenticated') }]);
    for (const { message } of [...atA, ...atB]) expect(message).not.toContain(secret);
    expect([a.status().peers, b.status().peers]).toMatchObject([[], [{ connected: false }]]);
  });

  it('reports a rejected peer again if it connected successfully in between', async () => {
    const errors: QuorateError[] = [];
    const a = await bench.node('a', { secret, onConnectionProblem: (error) => errors.push(error) });
    for (const round of [1, 2]) {
      const wrong = await bench.client('b', [a], { secret: `${secret}!` });
      await untilRefused(a, 'refused-by-peer', 2 * round);
      await wrong.close();
      const right = await bench.client('b', [a], { secret });
      await right.connected('a');
      await right.close();
    }
    expect(errors).toHaveLength(2);
  });

  it.each([
    ['only the acceptor has a secret', { secret }, {}],
    ['only the dialer has a secret', {}, { secret }],
  ])('rejects the connection when %s', async (_name, ofA, ofB) => {
    const a = await bench.node('a', ofA);
    const b = await bench.client('b', [a], ofB);
    await untilRefused(a, 'unauthenticated', 2);
    await untilRefused(b, 'refused-by-peer', 2);
  });

  it('rejects a replayed handshake', async () => {
    const errors: QuorateError[] = [];
    const a = await bench.node('a', { secret, onConnectionProblem: (error) => errors.push(error) });
    const relay = await relayTo(a.address!);
    const b = await bench.node('b', { secret, listen: null, addresses: { a: relay.address } });
    await b.connected('a');
    await b.close();
    const replayed = await bench.dial(a);
    const [hello, proof] = relay.passed.up;
    replayed.write(hello!);
    await spinUntil(() => controlFramesIn(replayed.received).length === 2, 'the proof of a');
    replayed.write(proof!);
    await replayed.closed;
    expect(a.status().refused).toEqual({ unauthenticated: 1 });
    expect(controlFramesIn(replayed.received)[2]).toEqual({ type: 'refused', reason: 'unauthenticated' });
    expect(errors).toHaveLength(1);
    expect(a.status().peers).toEqual([]);
  });

  it("keeps a peer's connection while an unauthenticated client claims its id", async () => {
    const a = await bench.node('a', { secret });
    const b = await bench.client('b', [a], { secret });
    const atA = watch(a.channel('c'));
    await b.connected('a');
    await atA.untilPeerEvent('b up');
    const stranger = await bench.dial(a);
    stranger.write(helloFrame({ id: 'b', nonce: new Uint8Array(32) }));
    await spinUntil(() => controlFramesIn(stranger.received).length === 2, 'the proof of a');
    stranger.end(new Uint8Array(0));
    await stranger.closed;
    b.channel('c').send('a', 'still here');
    await atA.count(1);
    expect(atA.peerEvents).toEqual(['b up']);
  });

  it('reports an unauthenticated host only once, whatever ids it claims', async () => {
    const errors: QuorateError[] = [];
    const a = await bench.node('a', { secret, onConnectionProblem: (error) => errors.push(error) });
    for (let i = 1; i <= 5; i++) {
      const stranger = await bench.dial(a);
      stranger.write(helloFrame({ id: `stranger${i}` }));
      await stranger.closed;
    }
    expect(a.status().refused).toEqual({ unauthenticated: 5 });
    expect(errors).toHaveLength(1);
  });

  it('applies `handshakeTimeoutMs` while waiting for the proof', async () => {
    const a = await bench.node('a', { secret, handshakeTimeoutMs: 30 });
    const silent = await bench.dial(a);
    silent.write(helloFrame({ nonce: new Uint8Array(32) }));
    await silent.closed;
    expect(a.status().refused).toEqual({ 'handshake-timeout': 1 });
  });

  it('rejects messages sent before the proof', async () => {
    const a = await bench.node('a', { secret });
    const hasty = await bench.dial(a);
    hasty.write(Buffer.concat([helloFrame({ nonce: new Uint8Array(32) }), Uint8Array.of(0, 0, 0, 2, 1, 0xc0)]));
    await hasty.closed;
    expect(a.status().refused).toEqual({ malformed: 1 });
  });
});

it.each(['before', 'after'])(
  'a node that closes %s it has verified the proof of its peer is left without a connection',
  async (when) => {
    const bench = new StreamBench(tcp);
    onTestFinished(() => bench.reset());
    const a = await bench.node('a', { secret });
    const verdicts = [Promise.withResolvers<boolean>(), Promise.withResolvers<boolean>()];
    const verify = vi.spyOn(crypto.subtle, 'verify');
    for (const { promise } of verdicts) verify.mockReturnValueOnce(promise);
    onTestFinished(() => verify.mockRestore());
    const b = await bench.node('b', { secret, listen: null, addresses: { a: a.address! } });
    watch(b.channel('c'));
    verdicts[0]!.resolve(true); // the dialer verifies first
    await spinUntil(() => verify.mock.calls.length === 2);
    if (when === 'before') await a.close();
    verdicts[1]!.resolve(true);
    await (when === 'before' ? nextTurn() : a.connected('b'));
    if (when === 'after') await a.close();
    expect(a.status().peers).toMatchObject(when === 'before' ? [] : [{ id: 'b', connected: false }]);
  },
);
