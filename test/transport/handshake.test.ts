import { createHmac } from 'node:crypto';
import { describe, expect, it } from 'vitest';
import { messagePackCodec } from '../../src/entries/codec.ts';
import { MAX_NODE_ID_LENGTH } from '../../src/entries/core.ts';
import type { Secret } from '../../src/transport/secrets.ts';
import { Handshake, type LocalIdentity, type Verdict } from '../../src/transport/stream/handshake.ts';
import {
  MAX_HELLO_BYTES,
  MAX_LABEL_LENGTH,
  parseHandshakeFrame,
  STREAM_FEATURES,
} from '../../src/transport/stream/hello.ts';
import { createProver, type Prover } from '../../src/transport/stream/prover.ts';
import { RecordCipher } from '../../src/transport/tcp/record-cipher.ts';

const SECRET = 'correct horse battery staple';
const codec = messagePackCodec();

function self(id: string, secret?: Secret | readonly Secret[], cluster = 'test'): LocalIdentity {
  return { id, cluster, incarnation: `run of ${id}`, maxFrameBytes: 1000, prover: createProver(secret ?? null) };
}

/** Runs a handshake between two nodes, recording each frame in `said`. `change` may alter frames in transit. */
class HandshakePair {
  readonly dialer: Handshake;
  readonly acceptor: Handshake;
  readonly said: { readonly by: 'dialer' | 'acceptor'; readonly body: Uint8Array }[] = [];
  readonly #change: (body: Uint8Array, index: number) => Uint8Array;

  constructor(a: LocalIdentity, b: LocalIdentity, change: (body: Uint8Array, index: number) => Uint8Array = (x) => x) {
    this.dialer = new Handshake(a, b.id, () => null);
    this.acceptor = new Handshake(b, null, () => null);
    this.#change = change;
  }

  /** The last verdict of each side. */
  async run(): Promise<Verdict[]> {
    let bodies = [this.#transmit('dialer', this.dialer.start('b'))];
    const verdicts: Verdict[] = [];
    for (let turn = 0; bodies.length > 0 && turn < 10; turn++) {
      const [listener, name] = turn % 2 === 0 ? [this.acceptor, 'acceptor' as const] : [this.dialer, 'dialer' as const];
      const answers: Uint8Array[] = [];
      for (const body of bodies) {
        const verdict = await listener.receive(body);
        verdicts[turn % 2] = verdict;
        if (verdict.type === 'refused') return verdicts;
        if (verdict.type === 'continue') answers.push(...verdict.send);
        else if (listener === this.acceptor) answers.push(listener.acceptance());
      }
      bodies = answers.map((body) => this.#transmit(name, body));
    }
    return verdicts;
  }

  #transmit(by: 'dialer' | 'acceptor', body: Uint8Array): Uint8Array {
    const changed = this.#change(body, this.said.length);
    this.said.push({ by, body: changed });
    return changed;
  }
}

/** Replaces fields of a body. */
function edit(body: Uint8Array, fields: Record<string, unknown>): Uint8Array {
  return codec.encode({ ...(codec.decode(body) as object), ...fields });
}

const accepted = [
  { type: 'accepted', hello: { id: 'a' } },
  { type: 'accepted', hello: { id: 'b' } },
];

describe('a handshake', () => {
  it('exchanges one hello in each direction when there is no secret', async () => {
    const pair = new HandshakePair(self('a'), self('b'));
    expect(await pair.run()).toMatchObject(accepted);
    const said = pair.said.map(({ by, body }) => ({ by, ...(codec.decode(body) as object) }));
    const hello = { type: 'hello', version: 1, cluster: 'test', maxFrameBytes: 1000, features: STREAM_FEATURES };
    expect(said).toEqual([
      { by: 'dialer', ...hello, id: 'a', incarnation: 'run of a', to: 'b' },
      { by: 'acceptor', ...hello, id: 'b', incarnation: 'run of b', to: 'a' },
    ]);
  });

  it('fits the hello into its frame even with the longest names and all features', () => {
    const longest = { ...self('i'.repeat(MAX_NODE_ID_LENGTH), SECRET, '\uffff'.repeat(MAX_LABEL_LENGTH)) };
    const hello = new Handshake({ ...longest, incarnation: longest.cluster }, 'b', () => null).start(longest.id);
    expect(hello.length).toBeLessThan(MAX_HELLO_BYTES / 2);
    expect(parseHandshakeFrame(hello)).toMatchObject({ type: 'hello', hello: { features: STREAM_FEATURES } });
  });

  it('authenticates both sides, acceptor first, without sending the secret', async () => {
    const pair = new HandshakePair(self('a', SECRET), self('b', SECRET));
    expect(await pair.run()).toMatchObject(accepted);
    const types = pair.said.map(({ by, body }) => `${by} ${(codec.decode(body) as { type: string }).type}`);
    expect(types).toEqual(['dialer hello', 'acceptor hello', 'acceptor proof', 'dialer proof', 'acceptor welcome']);
    const everything = Buffer.concat(pair.said.map(({ body }) => body));
    expect(everything.includes(SECRET)).toBe(false);
  });

  it('computes proofs as HMAC-SHA256 over a label and both hellos', async () => {
    const pair = new HandshakePair(self('a', SECRET), self('b', SECRET));
    await pair.run();
    const [dialer, acceptor, ...rest] = pair.said.map(({ body }) => body);
    const proofs = rest.slice(0, 2).map((body) => (codec.decode(body) as { proof: Uint8Array }).proof);
    const length = (bytes: Uint8Array): Buffer => Buffer.from(Uint32Array.of(bytes.length).buffer).swap32();
    const wanted = ['acceptor', 'dialer'].map((role) => {
      const parts = [
        Buffer.from(`quorate handshake 1 ${role}\0`),
        length(dialer!),
        dialer!,
        length(acceptor!),
        acceptor!,
      ];
      return new Uint8Array(createHmac('sha256', SECRET).update(Buffer.concat(parts)).digest());
    });
    expect(proofs).toEqual(wanted);
  });

  it('uses fresh nonces for each connection', async () => {
    const nonces = new Set<string>();
    for (let round = 0; round < 10; round++) {
      const pair = new HandshakePair(self('a', SECRET), self('b', SECRET));
      await pair.run();
      for (const { body } of pair.said.slice(0, 2)) {
        const { nonce } = codec.decode(body) as { nonce: Uint8Array };
        expect(nonce).toHaveLength(32);
        nonces.add(Buffer.from(nonce).toString('hex'));
      }
    }
    expect(nonces.size).toBe(20);
  });

  it('sets `hasSentLastFrame` once the dialer has sent its last frame', async () => {
    const plain = new Handshake(self('a'), 'b', () => null);
    plain.start('b');
    expect(plain.hasSentLastFrame).toBe(true);
    const offered: boolean[] = [];
    const pair: HandshakePair = new HandshakePair(self('a', SECRET), self('b', SECRET), (body) => {
      offered.push(pair.dialer.hasSentLastFrame);
      return body;
    });
    await pair.run();
    expect(offered).toEqual([false, false, false, true, true]);
  });

  it('accepts each of several secrets, so that they can be replaced node by node', async () => {
    const [old, next] = ['the old secret, 22 bytes', 'the next secret, 23 bytes'];
    const stages: readonly (readonly [Secret | readonly Secret[], Secret | readonly Secret[]])[] = [
      [old, [old, next]],
      [
        [old, next],
        [next, old],
      ],
      [[next, old], next],
    ];
    for (const [one, other] of stages) {
      expect(await new HandshakePair(self('a', one), self('b', other)).run()).toMatchObject(accepted);
      expect(await new HandshakePair(self('a', other), self('b', one)).run()).toMatchObject(accepted);
    }
  });

  it.each(['\n', '\r\n', '\ufeff', '\ufeff\n'])('ignores an extra %j around a secret', async (more) => {
    const other = more.startsWith('\ufeff') ? `\ufeff${SECRET}${more.slice(1)}` : SECRET + more;
    expect(await new HandshakePair(self('a', SECRET), self('b', other)).run()).toMatchObject(accepted);
    expect(await new HandshakePair(self('a', other), self('b', SECRET)).run()).toMatchObject(accepted);
    expect((await new HandshakePair(self('a', other), self('b', `${SECRET}x`)).run())[1]).toMatchObject({
      type: 'refused',
    });
  });

  it('treats a string secret and its UTF-8 bytes as equal', async () => {
    const bytes = new TextEncoder().encode(SECRET);
    expect(await new HandshakePair(self('a', SECRET), self('b', bytes)).run()).toMatchObject(accepted);
  });
});

describe('handshake rejection', () => {
  it('the dialer rejects an acceptor with a different secret', async () => {
    const verdicts = await new HandshakePair(self('a', SECRET), self('b', `${SECRET}!`)).run();
    expect(verdicts[1]).toMatchObject({ type: 'refused', reason: 'unauthenticated', notifyPeer: true });
  });

  it('the acceptor rejects a dialer without a secret', async () => {
    const [verdict] = await new HandshakePair(self('a'), self('b', SECRET)).run();
    expect(verdict).toMatchObject({ reason: 'unauthenticated', detail: expect.stringContaining('it has no secret') });
  });

  it('an acceptor without a secret rejects a dialer that has a secret', async () => {
    const [verdict] = await new HandshakePair(self('a', SECRET), self('b')).run();
    expect(verdict).toMatchObject({ reason: 'unauthenticated', detail: expect.stringContaining('this node has none') });
  });

  it('the dialer rejects a hello whose nonce was stripped in transit', async () => {
    const verdicts = await new HandshakePair(self('a', SECRET), self('b', SECRET), (body, index) =>
      index === 1 ? edit(body, { nonce: undefined }) : body,
    ).run();
    expect(verdicts[1]).toMatchObject({ reason: 'unauthenticated' });
  });

  const changes: readonly [string, number, Record<string, unknown>][] = [
    ['the incarnation of the dialer', 0, { incarnation: 'another run' }],
    ['the limit of the dialer', 0, { maxFrameBytes: 17 }],
    ['the nonce of the dialer', 0, { nonce: new Uint8Array(32) }],
    ['the id of the dialer', 0, { id: 'c' }],
    ['an unknown field of the dialer', 0, { more: 1 }],
    ['the incarnation of the acceptor', 1, { incarnation: 'another run' }],
    ['the nonce of the acceptor', 1, { nonce: new Uint8Array(32) }],
    ['the proof of the acceptor', 2, { proof: new Uint8Array(32) }],
    ['the proof of the dialer', 3, { proof: new Uint8Array(32) }],
  ];
  it.each(changes)('fails when %s is altered in transit', async (_name, at, fields) => {
    const change = (body: Uint8Array, index: number): Uint8Array => (index === at ? edit(body, fields) : body);
    const verdicts = await new HandshakePair(self('a', SECRET), self('b', SECRET), change).run();
    const last = verdicts[at === 3 ? 0 : 1];
    expect(last).toMatchObject({
      type: 'refused',
      reason: at === 0 && 'id' in fields ? 'unexpected-id' : 'unauthenticated',
    });
  });

  it('the acceptor rejects a replayed handshake', async () => {
    const recorded = new HandshakePair(self('a', SECRET), self('b', SECRET));
    await recorded.run();
    const acceptor = new Handshake(self('b', SECRET), null, () => null);
    const [hello, , , proof] = recorded.said.map(({ body }) => body);
    expect(await acceptor.receive(hello!)).toMatchObject({ type: 'continue' });
    expect(await acceptor.receive(proof!)).toMatchObject({ type: 'refused', reason: 'unauthenticated' });
  });

  it('the acceptor rejects its own proof reflected back', async () => {
    const acceptor = new Handshake(self('b', SECRET), null, () => null);
    const hello = new Handshake(self('a', SECRET), 'b', () => null).start('b');
    const verdict = await acceptor.receive(hello);
    const proof = verdict.type === 'continue' ? verdict.send[1]! : expect.fail(verdict.type);
    expect(await acceptor.receive(proof)).toMatchObject({ type: 'refused', reason: 'unauthenticated' });
  });

  it('the dialer rejects its own hello reflected back', async () => {
    const dialer = new Handshake(self('a', SECRET), 'b', () => null);
    expect(await dialer.receive(dialer.start('b'))).toMatchObject({ reason: 'own-id' });
  });

  it('rejects a frame that arrives before the previous frame was answered', async () => {
    const acceptor = new Handshake(self('b', SECRET), null, () => null);
    const hello = new Handshake(self('a', SECRET), 'b', () => null).start('b');
    const slow = acceptor.receive(hello);
    expect(await acceptor.receive(hello)).toMatchObject({ reason: 'malformed', detail: 'it sent hello out of turn' });
    await slow;
  });

  it.each(['proof', 'welcome'])('rejects a %s as the first frame', async (type) => {
    const dialer = new Handshake(self('a', SECRET), 'b', () => null);
    dialer.start('b');
    const body = codec.encode({ type, proof: new Uint8Array(32) });
    expect(await dialer.receive(body)).toMatchObject({ reason: 'malformed', detail: `it sent ${type} out of turn` });
  });

  it('rejects a welcome that arrives before the proof', async () => {
    const dialer = new Handshake(self('a', SECRET), 'b', () => null);
    const acceptor = new Handshake(self('b', SECRET), null, () => null);
    const verdict = await acceptor.receive(dialer.start('b'));
    const hello = verdict.type === 'continue' ? verdict.send[0]! : expect.fail(verdict.type);
    expect(await dialer.receive(hello)).toMatchObject({ type: 'continue' });
    expect(await dialer.receive(codec.encode({ type: 'welcome' }))).toMatchObject({ reason: 'malformed' });
  });

  it('fails when the acceptor cannot sign or the dialer cannot verify', async () => {
    const broken: Prover = {
      sign: () => Promise.reject(new Error('no keys')),
      verify: () => Promise.reject(new Error('no keys')),
    };
    const pair = new HandshakePair({ ...self('a'), prover: broken }, self('b', SECRET));
    expect((await pair.run())[1]).toMatchObject({ reason: 'unauthenticated', cause: new Error('no keys') });
    const other = new HandshakePair(self('a', SECRET), { ...self('b'), prover: broken });
    expect((await other.run())[0]).toMatchObject({ reason: 'unauthenticated', cause: new Error('no keys') });
  });

  it.each([
    ['a short nonce', { nonce: new Uint8Array(31) }],
    ['a string nonce', { nonce: 'x'.repeat(32) }],
  ])('rejects a hello with %s', async (_name, fields) => {
    const hello = edit(new Handshake(self('a', SECRET), 'b', () => null).start('b'), fields);
    const acceptor = new Handshake(self('b', SECRET), null, () => null);
    expect(await acceptor.receive(hello)).toMatchObject({ reason: 'malformed', notifyPeer: false });
  });
});

describe('handshake certificate checks', () => {
  const problem = 'its certificate has expired';
  it.each([
    [
      "accepts a certificate that names the peer's id",
      { names: { ids: ['c', 'a'], hosts: [] }, problem: null },
      { type: 'accepted' },
    ],
    [
      'rejects a certificate that names another node',
      { names: { ids: ['c'], hosts: [] }, problem: null },
      { reason: 'certificate' },
    ],
    [
      'rejects a certificate without names',
      { names: { ids: [], hosts: [] }, problem: null },
      { reason: 'certificate' },
    ],
    [
      'rejects an invalid certificate even if it names the peer',
      { names: { ids: ['a'], hosts: [] }, problem },
      { reason: 'certificate', detail: problem },
    ],
  ])('%s', async (_name, certificate, verdict) => {
    const acceptor = new Handshake(self('b'), null, () => certificate);
    const hello = new Handshake(self('a'), 'b', () => null).start('b');
    expect(await acceptor.receive(hello)).toMatchObject(verdict);
  });
});

describe('the `secret` option', () => {
  it.each([
    ['too short', 'x'.repeat(15), 'secret is "15 bytes long"; it must be a string or bytes, at least 16 bytes long'],
    ['of the wrong type', 17, 'secret is "of type number"'],
    ['an empty list', [], 'secret is "a list of 0"; it must be one secret, or 1 to 4 of them'],
    ['too long a list', new Array(5).fill(SECRET), 'secret is "a list of 5"'],
    ['a list with a short entry', [SECRET, 'short'], 'secret is "5 bytes long"'],
  ])('rejects a secret that is %s, without leaking it in the error', (_name, secret, message) => {
    expect(() => createProver(secret as Secret)).toThrow(message);
    expect(() => createProver(secret as Secret)).not.toThrow(/xxx|correct horse|"short"/);
  });

  it('measures the minimum length in bytes, not characters', () => {
    expect(createProver('\u00e4'.repeat(8))).not.toBeNull();
    expect(createProver(null)).toBeNull();
  });
});

it('the encryption keys differ from each other, and from the proofs that are sent in the clear', async () => {
  const transcript = { dialer: Uint8Array.of(1), acceptor: Uint8Array.of(2) };
  const prover = createProver(SECRET)!;
  const signed = [await prover.sign('dialer', transcript), await prover.sign('acceptor', transcript)];
  expect(new Set(signed.flatMap(({ proof, key }) => [proof.join(), key.join()])).size).toBe(4);
});

it("an acceptor offers encryption even with the dialer's certificate, because a proxy may have presented it", async () => {
  const certificate = { names: { ids: ['a'], hosts: [] }, problem: null };
  const acceptor = new Handshake({ ...self('b', SECRET), Cipher: RecordCipher }, null, () => certificate);
  const verdict = await acceptor.receive(new Handshake(self('a', SECRET), 'b', () => null).start('b'));
  const [hello] = verdict.type === 'continue' ? verdict.send : [];
  expect(parseHandshakeFrame(hello!)).toMatchObject({ hello: { features: expect.arrayContaining(['encryption']) } });
});
