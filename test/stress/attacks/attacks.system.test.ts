import { afterEach, describe, expect, it } from 'vitest';
import { systemClock } from '../../../src/entries/core.ts';
import { openRequests } from '../../../src/entries/host.ts';
import type { StreamTransport } from '../../../src/entries/transport/tcp.ts';
import { spinUntil } from '../../support/until.ts';
import { untilRefused } from '../../transport/stream-bench.ts';
import { openTransport, type TransportChoice, type TransportName } from './attacked-transport.ts';
import { Attacker } from './attacker.ts';
import { attacksOn } from './attacks.ts';
import { AttackCertificates } from './certificates.ts';
import { frameAttacks } from './frame-attacks.ts';

const certificates = await AttackCertificates.create();

/** The expected refusal reason for each transport-specific attack, or `null` if no refusal is counted. */
const EXPECTED_REFUSALS: Readonly<Record<Exclude<TransportName, 'tcp'>, Readonly<Record<string, string | null>>>> = {
  tls: {
    'random bytes before TLS': 'tls',
    'a hello without TLS': 'tls',
    'half a ClientHello': 'handshake-timeout',
    'a ClientHello byte by byte': 'handshake-timeout',
    'silent before TLS': 'handshake-timeout',
    'TLS and nothing else': null,
    'no certificate': 'certificate',
    'a foreign certificate': 'certificate',
    'an id that the certificate does not name': 'certificate',
  },
  websocket: {
    'random bytes before the upgrade': 'malformed',
    'half a request': 'handshake-timeout',
    'a request byte by byte': 'handshake-timeout',
    'headers without end': 'handshake-timeout',
    'silent before the upgrade': 'handshake-timeout',
    'a huge header': 'malformed',
    'many headers': 'malformed',
    'another path': 'malformed',
    'a foreign origin': 'origin',
    'no upgrade, and a body without end': 'malformed',
    'random bytes after the upgrade': 'malformed',
    'messages of text': 'malformed',
    'a huge message': 'bad-frame-length',
    'half a message': 'handshake-timeout',
    'a message of empty parts': 'malformed',
    pings: null,
    'pings, and reads no answers': null,
    'pings after the hello, and reads no answers': null,
  },
};

describe.each(['tls', 'websocket'] as const)('attacks on %s', (transport) => {
  const cleanups: (() => Promise<void> | void)[] = [];

  afterEach(async () => {
    for (const end of cleanups.splice(0)) await end();
  });

  async function transportFor(id: string): Promise<TransportChoice> {
    return transport === 'tls' ? { transport, tls: await certificates.of(id) } : { transport };
  }

  /** Starts a node that serves requests, and a well-behaved client that calls it. */
  async function start(): Promise<{ node: StreamTransport; ask: () => Promise<unknown> }> {
    const node = await openTransport(
      await transportFor('a'),
      { id: 'a', cluster: 'test', handshakeTimeoutMs: 200 },
      true,
    );
    const addresses = { a: node.address! };
    const honest = await openTransport(
      await transportFor('honest'),
      { id: 'honest', cluster: 'test', addresses },
      false,
    );
    const answering = openRequests(node.channel('put'), { clock: systemClock, handler: () => 'answer' });
    const asking = openRequests(honest.channel('put'), { clock: systemClock });
    await honest.connected('a');
    cleanups.push(
      () => asking.close(),
      () => answering.close(),
      () => honest.close(),
      () => node.close(),
    );
    return { node, ask: () => asking.request('a', 'question') };
  }

  async function attackerOf(node: StreamTransport, name: string): Promise<Attacker> {
    const { certified, foreign } = await certificates.ofAttackers([name]);
    const credentials = transport === 'tls' ? { certified: certified[name]!, foreign } : {};
    const attacker = new Attacker(name, { address: node.address!, transport, ...credentials });
    cleanups.unshift(() => attacker.stop());
    return attacker;
  }

  it('lists the frame attacks followed by the transport-specific attacks', () => {
    expect(Object.keys(attacksOn(transport))).toEqual([
      ...Object.keys(frameAttacks),
      ...Object.keys(EXPECTED_REFUSALS[transport]),
    ]);
  });

  it.each(Object.entries(EXPECTED_REFUSALS[transport]))(
    'keeps serving a client during the attack "%s" (refusal reason: %s)',
    async (name, reason) => {
      const { node, ask } = await start();
      const attacker = await attackerOf(node, name);
      void attacksOn(transport)[name]!(attacker);
      if (reason !== null) await untilRefused(node, reason);
      await spinUntil(() => attacker.count > 0, 'it came');
      expect(await ask()).toBe('answer');
      if (reason === null) expect(node.status().refused).toEqual({});
    },
  );

  it("accepts an attacker's connections if they use permitted ids", async () => {
    const { node } = await start();
    const attacker = await attackerOf(node, 'half a frame');
    void attacksOn(transport)['half a frame']!(attacker);
    // Eight attacker connections and the well-behaved client.
    await expect.poll(() => node.status().peers.length).toBe(9);
  });
});
