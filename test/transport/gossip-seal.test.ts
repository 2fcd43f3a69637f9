import { expect, it } from 'vitest';
import { GossipKeyring } from '../../src/transport/gossip/keyring.ts';
import { Sealer } from '../../src/transport/gossip/seal.ts';

it('gossip encryption never reuses a nonce, so equal plaintexts give different ciphertexts', () => {
  const keys = new GossipKeyring(new Uint8Array(32).map((_, i) => i));
  const encrypted = [new Sealer(keys), new Sealer(keys)].flatMap((sealer) =>
    Array.from({ length: 300 }, () =>
      sealer.seal(new Uint8Array(), new Uint8Array(16)).subarray(-32, -16).toString('hex'),
    ),
  );
  expect(new Set(encrypted).size).toBe(600);
});

it('a sealed packet fails to decrypt when any byte changes, including in its plaintext prefix', () => {
  const sealer = new Sealer(new GossipKeyring(new Uint8Array(32).map((_, i) => i)));
  const sealed = sealer.seal(Uint8Array.of(1, 2, 3), Buffer.from('news'));
  expect(sealer.open(sealed, 3)?.toString()).toBe('news');
  const opens = (at: number): boolean => sealer.open(Buffer.from(sealed.with(at, sealed[at]! ^ 1)), 3) !== null;
  expect([...sealed.keys()].filter(opens)).toEqual([]);
});
