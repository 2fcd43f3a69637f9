import { once } from 'node:events';
import { describe, expect, it } from 'vitest';
import { messagePackCodec } from '../../../src/entries/codec.ts';
import { MemoryNetwork } from '../../../src/entries/transport/memory.ts';
import { groupOf, member } from './members.ts';

describe('members of a group', () => {
  it('emit `joined` and `left` when a peer joins and leaves', async () => {
    const network = new MemoryNetwork({ codec: messagePackCodec() });
    const a = member(network, 'a');
    const b = member(network, 'b', { metadata: { zone: 'x' } });
    const joined = once(a, 'joined');
    await b.join(['a']);
    expect(await joined).toMatchObject([{ name: 'b', state: 'alive', metadata: { zone: 'x' } }]);
    expect(b.members().map(({ name }) => name)).toEqual(['a', 'b']);
    const left = once(a, 'left');
    await b.leave();
    expect(await left).toMatchObject([{ name: 'b', state: 'left' }]);
  });

  it('each receive a broadcast exactly once', async () => {
    const members = await groupOf('a', 'b', 'c');
    const heard: unknown[] = [];
    const all = members.map((one) => {
      one.on('broadcast', (broadcast) => heard.push(broadcast));
      return once(one, 'broadcast');
    });
    members[1]!.broadcast('deploy', { version: 3 });
    await Promise.all(all);
    expect(heard).toEqual(Array(3).fill({ name: 'deploy', value: { version: 3 }, from: 'b' }));
  });

  it('answer a query, whose result lists non-responders as `missing`', async () => {
    const [a, b, c] = await groupOf('a', 'b', 'c');
    for (const one of [a!, b!]) one.answer('double', (value) => 2 * (value as number));
    const { answers, missing } = await c!.query('double', 21, { timeoutMs: 300, relays: 1 });
    expect(answers).toEqual(new Map([['a', 42], ['b', 42]])); // prettier-ignore
    expect(missing).toEqual(['c']);
  });

  it('emit `updated` when a peer changes its metadata', async () => {
    const [a, b] = await groupOf('a', 'b');
    const updated = once(a!, 'updated');
    b!.setMetadata({ version: '2' });
    expect(await updated).toMatchObject([{ name: 'b', metadata: { version: '2' } }]);
  });
});

describe('metadata', () => {
  it('`setMetadata` rejects a non-string value and names its key', async () => {
    const [a] = await groupOf('a');
    const metadata = { port: 80 } as unknown as Record<string, string>;
    expect(() => a!.setMetadata(metadata)).toThrow('metadata.port is 80; it must be a string');
  });
});

describe('join', () => {
  it('rejects with `no-seed`, naming the seeds that did not respond', async () => {
    const network = new MemoryNetwork();
    const join = member(network, 'a').join(['a', 'b'], { timeoutMs: 20 });
    await expect(join).rejects.toMatchObject({ code: 'no-seed', message: expect.stringContaining('(b)') });
  });

  it('rejects with the outcome `unknown`, since the member keeps trying', async () => {
    const join = member(new MemoryNetwork(), 'a').join(['b'], { timeoutMs: 1 });
    await expect(join).rejects.toMatchObject({ outcome: 'unknown' });
  });

  it('makes a query reject with `no-seed` while no seed answers', async () => {
    const a = member(new MemoryNetwork(), 'a');
    a.join(['b']).catch(() => {});
    await expect(a.query('q', null, { timeoutMs: 1 })).rejects.toMatchObject({ code: 'no-seed', outcome: 'failed' });
  });

  it('resolves immediately if the member itself is the only seed', async () => {
    const network = new MemoryNetwork();
    await expect(member(network, 'a').join(['a'])).resolves.toBeUndefined();
  });
});
