import { describe, expect, it, vi } from 'vitest';
import { MemberRegistry, type RegisteredInstance } from '../../../../src/entries/coordination.ts';
import { seededRandom } from '../../../../src/entries/core.ts';
import { Membership } from '../../../../src/entries/membership.ts';
import { defineService, implement, method, rpcClient, rpcServer, type } from '../../../../src/entries/rpc.ts';
import { MemoryNetwork } from '../../../../src/entries/transport/memory.ts';
import { VirtualTime } from '../../../support/virtual-time.ts';

/** Members on a virtual clock, each with a registry. */
class Fleet extends VirtualTime {
  readonly network = new MemoryNetwork({ clock: this.clock, latencyMs: 1 });
  #starts = 0;

  async start(name: string, seed = 'first') {
    const transport = this.network.transport(name);
    const gpid = { ip: '10.0.0.1', port: 1, startTimeUs: ++this.#starts, pid: 1 };
    const membership = new Membership({ transport, gpid, clock: this.clock, seed: 1 });
    await this.settled(membership.join([seed]));
    const crash = async (): Promise<void> => void (await Promise.all([membership.close(), transport.close()]));
    return { transport, membership, registry: new MemberRegistry(membership), crash };
  }
}

/** Starts two members. `b` registers `api`, and the registration has reached `first`. */
async function startWithInstance() {
  const fleet = new Fleet();
  const first = await fleet.start('first');
  const b = await fleet.start('b');
  const registration = await b.registry.register('api', { address: 'b:80' });
  await fleet.clock.run(2000);
  const listed = async (afterMs = 2000): Promise<readonly RegisteredInstance[]> => {
    await fleet.clock.run(afterMs);
    return first.registry.list('api');
  };
  return { fleet, first, b, registration, listed };
}

const plain = { address: 'b:80', isDraining: false };

describe('MemberRegistry', () => {
  it('propagates an instance and its updates to other members', async () => {
    const { registration, listed } = await startWithInstance();
    expect(await listed()).toEqual([plain]);
    const changes = { weight: 2, zone: 'west', version: '3', metadata: { path: '/v3' } };
    await registration.update(changes);
    expect(await listed()).toEqual([{ ...plain, ...changes }]);
  });

  it("keeps one member's services and instances separate, even across two registries", async () => {
    const { b, listed } = await startWithInstance();
    const other = new MemberRegistry(b.membership);
    await Promise.all([other.register('api', { address: 'b:81' }), other.register('api/1', { address: 'b:82' })]);
    expect((await listed()).map(({ address }) => address)).toEqual(['b:80', 'b:81']);
  });

  it("coexists with the application's own member metadata", async () => {
    const { first, b, registration, listed } = await startWithInstance();
    b.membership.setMetadata({ role: 'web' });
    expect(await listed()).toEqual([plain]);
    await registration.deregister();
    expect(await listed()).toEqual([]);
    expect(first.membership.member('b')!.metadata).toEqual({ role: 'web' });
  });

  it("drops a member's instances when it leaves, and restores them when it rejoins", async () => {
    const { fleet, b, registration, listed } = await startWithInstance();
    await fleet.settled(b.membership.leave());
    expect([await listed(), registration.isRegistered]).toEqual([[], false]);
    await fleet.settled(b.membership.join(['first']));
    expect([await listed(), registration.isRegistered]).toEqual([[plain], true]);
  });

  it('keeps the instances of a suspected member until it has failed', async () => {
    const { fleet, first, b, listed } = await startWithInstance();
    await b.crash();
    await fleet.until(() => first.membership.member('b')!.state === 'suspect');
    expect(await listed(0)).toEqual([plain]);
    await fleet.until(() => first.membership.member('b')!.state === 'failed');
    expect(await listed(0)).toEqual([]);
  });

  it("drops the instances of a member's previous incarnation", async () => {
    const { fleet, b, listed } = await startWithInstance();
    await b.crash();
    await fleet.start('b');
    expect(await listed(0)).toEqual([]);
  });

  it('picks up changes that a member made while partitioned and marked as failed', async () => {
    const { fleet, first, b, registration, listed } = await startWithInstance();
    fleet.network.disconnect('first', 'b');
    await fleet.until(() => first.membership.member('b')!.state === 'failed');
    await b.registry.register('api', { address: 'b:81' });
    await registration.deregister();
    fleet.network.connect('first', 'b');
    await fleet.until(() => first.membership.member('b')!.state === 'alive');
    expect(await listed()).toEqual([{ ...plain, address: 'b:81' }]);
  });

  it.each(['failed', 'left'])(
    'lists the new instances of a member that restarts after being marked as %s',
    async (state) => {
      const { fleet, first, b, registration, listed } = await startWithInstance();
      for (let weight = 1; weight <= 20; weight++) await fleet.settled(registration.update({ weight }));
      if (state === 'left') await fleet.settled(b.membership.leave());
      await b.crash();
      await fleet.until(() => first.membership.member('b')!.state === state);
      await (await fleet.start('b')).registry.register('api', plain);
      expect(await listed()).toEqual([plain]);
    },
  );

  it.each(['a', 'c'])("lists the instance of new member %s when it reuses a crashed member's address", async (name) => {
    const { fleet, first, b, listed } = await startWithInstance();
    await b.crash();
    await (await fleet.start(name)).registry.register('api', { address: 'b:80', version: '2' });
    await fleet.until(() => 'service/api/0' in first.membership.member(name)!.metadata);
    expect(first.membership.member('b')!.state).not.toBe('failed');
    expect(await listed(0)).toEqual([{ ...plain, version: '2' }]);
    await fleet.until(() => first.membership.member('b')!.state === 'failed');
    expect(await listed(0)).toEqual([{ ...plain, version: '2' }]);
  });

  it('loses no concurrent changes', async () => {
    const { first, b, registration, listed } = await startWithInstance();
    const changes = [registration.update({ weight: 2 }), b.registry.register('api', { address: 'b:81' })];
    b.membership.setMetadata({ role: 'web' });
    await Promise.all([...changes, registration.update({ zone: 'west' })]);
    expect(await listed()).toMatchObject([{ weight: 2, zone: 'west' }, { address: 'b:81' }]);
    expect(first.membership.member('b')!.metadata['role']).toBe('web');
  });

  it('yields a list on local or remote service changes, but not on other membership events', async () => {
    const { fleet, first, registration } = await startWithInstance();
    const lists: unknown[] = [];
    const stop = new AbortController();
    const following = (async () => {
      for await (const list of first.registry.endpoints('api', { signal: stop.signal })) lists.push(list);
    })();
    await fleet.start('c');
    await registration.drain();
    await fleet.clock.run(2000);
    await first.registry.register('api', { address: 'a:80', zone: 'west' });
    await fleet.clock.run(1);
    stop.abort(new Error('enough'));
    await expect(following).rejects.toThrow('enough');
    const drained = { node: 'b:80', weight: 0 };
    expect(lists).toEqual([[{ node: 'b:80' }], [drained], [{ node: 'a:80', zone: 'west' }, drained]]);
  });

  it('removes its listener when the consumer stops iterating', async () => {
    const { first } = await startWithInstance();
    for await (const list of first.registry.watch('api')) if (list.length > 0) break;
    expect(first.membership.listenerCount('updated')).toBe(0);
  });

  it('ignores metadata entries that are not valid instances', async () => {
    const { b, listed } = await startWithInstance();
    b.membership.setMetadata({ 'service/api/7': '{"address":7}', 'service/api/8': 'text' });
    expect(await listed()).toEqual([plain]);
  });

  it('rejects an instance that exceeds the metadata limit with `too-large`', async () => {
    const { b, registration, listed } = await startWithInstance();
    const room = 512 - 'service/api/0'.length - JSON.stringify({ ...plain, version: '' }).length;
    const tooLarge = { code: 'too-large', message: expect.stringContaining('"api"') as string };
    await expect(registration.update({ version: 'v'.repeat(room + 1) })).rejects.toMatchObject(tooLarge);
    expect(registration.instance).toEqual(plain);
    await registration.update({ version: 'v'.repeat(room) });
    await expect(b.registry.register('api', { address: 'b:81' })).rejects.toMatchObject(tooLarge);
    await registration.drain();
    expect(await listed()).toMatchObject([{ address: 'b:80', isDraining: true }]);
  });

  it('rejects `drain` but allows `deregister` after the member closes', async () => {
    const { b, registration } = await startWithInstance();
    await b.membership.close();
    await expect(registration.drain()).rejects.toMatchObject({ code: 'closed' });
    await Promise.all([registration.deregister(), registration.deregister()]);
    expect(registration.isRegistered).toBe(false);
  });

  it('sets `isRegistered` to false once the member is closed', async () => {
    const { b, registration } = await startWithInstance();
    await b.membership.close();
    expect(registration.isRegistered).toBe(false);
  });

  it('publishes an instance registered after `leave` when the member rejoins', async () => {
    const { fleet, b, listed } = await startWithInstance();
    await fleet.settled(b.membership.leave());
    await fleet.settled(b.registry.register('api', { address: 'b:81' }));
    await fleet.settled(b.membership.join(['first']));
    expect((await listed()).map(({ address }) => address)).toEqual(['b:80', 'b:81']);
  });

  it('reports the needed and free bytes when an instance does not fit', async () => {
    const { b } = await startWithInstance();
    const instance = { address: 'b:81', version: 'v'.repeat(500) };
    const bytes = (of: object): number => 'service/api/0'.length + JSON.stringify({ ...of, isDraining: false }).length;
    const figures = `it needs ${bytes(instance)} bytes, and ${512 - bytes(plain)} of 512 are free`;
    await expect(b.registry.register('api', instance)).rejects.toThrow(figures);
  });

  it('reports entry counts instead of bytes when the metadata has no free entries', async () => {
    const { first } = await startWithInstance();
    first.membership.setMetadata(Object.fromEntries(Array.from({ length: 32 }, (_, i) => [`k${i}`, ''])));
    await expect(first.registry.register('api', plain)).rejects.toThrow('it needs 1 entries, and 0 of 32 are free');
  });

  it('is mentioned in the error when `setMetadata` runs out of space', async () => {
    const { b } = await startWithInstance();
    expect(() => b.membership.setMetadata({ x: 'x'.repeat(499) })).toThrow(
      /it needs 500 bytes, and 4\d\d of 512 are free.* MemberRegistry/,
    );
  });

  it("deregisters even after the application has copied the member's metadata", async () => {
    const { b, registration, listed } = await startWithInstance();
    b.membership.setMetadata({ ...b.membership.member('b')!.metadata, role: 'web' });
    await registration.deregister();
    expect(await listed()).toEqual([]);
  });

  it('names the invalid argument in its errors', async () => {
    const { b } = await startWithInstance();
    await expect(b.registry.register('', { address: 'b:80' })).rejects.toMatchObject({ option: 'name' });
    await expect(b.registry.register('api', { address: '' })).rejects.toMatchObject({ option: 'address' });
  });

  it('routes an RPC client only to live servers that are not draining', async () => {
    const names = defineService('names', { who: method({ output: type<string>(), idempotent: true }) });
    const fleet = new Fleet();
    const { clock } = fleet;
    const web = await fleet.start('first');
    const client = rpcClient({
      transport: web.transport,
      servers: web.registry.endpoints('names'),
      clock,
      random: seededRandom(1),
    });
    const serve = async (address: string) => {
      const member = await fleet.start(address);
      rpcServer({ services: [implement(names, { who: () => address })], clock }).listen(member.transport);
      return { ...member, registration: await member.registry.register('names', { address }) };
    };
    const answering = async (afterMs: number): Promise<string[]> => {
      await clock.run(afterMs);
      const calls = Array.from({ length: 30 }, () => client.service(names).who());
      return [...new Set(await fleet.settled(Promise.all(calls)))].sort();
    };
    const [one, two] = [await serve('one:80'), await serve('two:80'), await serve('three:80')];
    expect(await answering(2000)).toEqual(['one:80', 'three:80', 'two:80']);
    await one.registration.drain();
    expect(await answering(2000)).toEqual(['three:80', 'two:80']);
    await two.crash();
    expect(await answering(60_000)).toEqual(['three:80']);
    await fleet.settled(client.close());
  });
});

it.each(['close', Symbol.asyncDispose] as const)('an update cannot revive a registration after %s', async (end) => {
  const setMetadataEntry = vi.fn(async () => {});
  const registry = new MemberRegistry({
    setMetadataEntry,
    serviceKeys: new Set(),
    ended: new AbortController().signal,
  } as never);
  const registration = await registry.register('shop', { address: 'a:1' });
  await registration[end]();
  await expect(registration.drain()).rejects.toMatchObject({ code: 'closed' });
  expect(setMetadataEntry).toHaveBeenLastCalledWith('service/shop/0', null);
});
