import { expect, it } from 'vitest';
import { GossipKeyring } from '../../src/transport/gossip/keyring.ts';
import { Sealer } from '../../src/transport/gossip/seal.ts';

const SECRETS = ['a', 'b', 'c'].map((letter) => letter.repeat(32));
const holders = () => SECRETS.map((secret) => new Sealer(new GossipKeyring(secret)));
const seal = (sealer: Sealer) => sealer.seal(new Uint8Array(), Uint8Array.of(7));

it('gossip is encrypted with the new primary key after each key rotation', () => {
  const keys = new GossipKeyring(SECRETS);
  const ids = keys.status().map(({ id }) => id);
  const sender = new Sealer(keys);
  for (const used of [2, 1, 0, 2]) {
    keys.use(ids[used]!);
    expect(holders().findIndex((holder) => holder.open(seal(sender), 0) !== null)).toBe(used);
  }
});

it('after a gossip key is removed, only the remaining keys can decrypt packets', () => {
  const keys = new GossipKeyring(SECRETS);
  const receiver = new Sealer(keys);
  const opened = () => holders().map((holder) => receiver.open(seal(holder), 0)?.[0]);
  expect(opened()).toEqual([7, 7, 7]);
  keys.remove(keys.status()[1]!.id);
  expect(opened()).toEqual([7, undefined, 7]);
});
