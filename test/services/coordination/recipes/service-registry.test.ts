import { describe, expect, it } from 'vitest';
import { messagePackCodec } from '../../../../src/entries/codec.ts';
import { MemberRegistry, Registry, type ServiceRegistry } from '../../../../src/entries/coordination.ts';
import { Membership } from '../../../../src/entries/membership.ts';
import { MemoryNetwork } from '../../../../src/entries/transport/memory.ts';
import { Owners } from '../owners.ts';

/** The registries of two processes. */
interface Pair {
  readonly writer: ServiceRegistry;
  readonly reader: ServiceRegistry;
  readonly closeReader: () => Promise<void>;
}

async function onStore(time: Owners): Promise<Pair> {
  const store = time.open();
  return { writer: new Registry(time.open()), reader: new Registry(store), closeReader: () => store.close() };
}

async function onMembers(time: Owners): Promise<Pair> {
  const { clock } = time;
  const network = new MemoryNetwork({ clock, codec: messagePackCodec() });
  const gpid = { ip: '10.0.0.1', port: 1, startTimeUs: 1, pid: 1 };
  const [a, b] = ['a', 'b'].map((id) => new Membership({ transport: network.transport(id), gpid, clock, seed: 1 }));
  await time.settled(b!.join(['a']));
  return { writer: new MemberRegistry(a!), reader: new MemberRegistry(b!), closeReader: () => b!.close() };
}

describe.each([
  ['Registry', onStore, { code: 'closed' }],
  ['MemberRegistry', onMembers, { done: true }], // different typos, because each name triggers only one warning per process
])('a %s', (_, open, end) => {
  async function setUp() {
    const time = new Owners();
    const pair = await open(time);
    const listed = async () => {
      await time.clock.run(2000);
      return pair.reader.list('api');
    };
    return { time, listed, ...pair };
  }

  it.each(['watch', 'endpoints'] as const)('ends %s when it is closed', async (method) => {
    const { time, reader, closeReader } = await setUp();
    const lists = reader[method]('api');
    await time.settled<unknown>(lists.next());
    const ended = lists.next().catch((error: unknown) => error);
    await closeReader();
    expect(await time.settled(ended)).toMatchObject(end);
  });

  it('rejects `list` and ends new watches once it is closed', async () => {
    const { time, reader, closeReader } = await setUp();
    await closeReader();
    expect(await time.rejection(reader.list('api'))).toMatchObject({ code: 'closed' });
    const first = reader.watch('api').next();
    expect(await time.settled(first.catch((error: unknown) => error))).toMatchObject(end);
  });

  it('lists the most recently written non-draining registration for an address', async () => {
    const { time, writer, listed } = await setUp();
    const first = await writer.register('api', { address: 'a:1', version: 'first' });
    await writer.register('api', { address: 'a:1', version: 'second' });
    expect(await listed()).toMatchObject([{ version: 'second' }]);
    await time.settled(first.update({ weight: 2 }));
    expect(await listed()).toMatchObject([{ version: 'first' }]);
    await time.settled(first.drain());
    expect(await listed()).toMatchObject([{ version: 'second' }]);
  });

  it('undoes a drain with `isDraining: false`', async () => {
    const { time, writer, listed } = await setUp();
    const registration = await writer.register('api', { address: 'a:1' });
    await time.settled(registration.drain());
    await time.settled(registration.update({ isDraining: false }));
    expect(await listed()).toEqual([{ address: 'a:1', isDraining: false }]);
  });

  it('replaces metadata on update instead of merging it', async () => {
    const { time, writer, listed } = await setUp();
    const registration = await writer.register('api', { address: 'a:1', metadata: { a: '1' } });
    await time.settled(registration.update({ metadata: { b: '2' } }));
    expect((await listed())[0]!.metadata).toEqual({ b: '2' });
  });

  it('refuses misspelled instance fields', async () => {
    const { writer } = await setUp();
    await expect(writer.register('api', { address: 'a:1', ...{ wieght: 2 } })).rejects.toThrow('did you mean weight?');
    const registration = await writer.register('api', { address: 'a:1' });
    await expect(registration.update({ meta: {} } as object)).rejects.toThrow('did you mean metadata?');
  });
});
