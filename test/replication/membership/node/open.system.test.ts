import { getEventListeners, once } from 'node:events';
import { afterEach, describe, expect, it, vi } from 'vitest';
import { Membership } from '../../../../src/entries/membership.ts';
import {
  openMembership,
  type GroupMember,
  type OpenMembershipOptions,
} from '../../../../src/entries/membership/node.ts';
import { openGossipTransport } from '../../../../src/entries/transport/gossip.ts';

const LOOPBACK = { host: '127.0.0.1', port: 0 };
let open: { close(): Promise<void> }[] = [];

async function openMember(name: string, options: Partial<OpenMembershipOptions> = {}): Promise<GroupMember> {
  const member = await openMembership({ name, listen: LOOPBACK, preset: 'local', ...options });
  open.push(member);
  return member;
}

/** Intervals short enough to detect a crash, and for a displaced member to retry, within a second. */
const FAST_INTERVALS = { probeIntervalMs: 40, probeTimeoutMs: 20, healIntervalMs: 50 };

/** Adds a member with a later start time than this process, so that it wins name conflicts. */
async function joinAsNewer(name: string, seed: GroupMember): Promise<{ address: string; crash(): Promise<void> }> {
  const transport = await openGossipTransport({ id: name, cluster: 'quorate', listen: LOOPBACK });
  const gpid = { ip: '127.0.0.1', port: portOf(transport.address), startTimeUs: 2 ** 52, pid: 1 };
  const member = new Membership({ transport, gpid });
  open.push(member, transport);
  await member.join({ [seed.transport.id]: seed.transport.address });
  return { address: transport.address, crash: () => member.close() };
}

/** Resolves when `observer` sees a member restart at the address. */
function seenAt(observer: GroupMember, address: string): Promise<void> {
  return new Promise((resolve) => observer.on('restarted', (member) => member.address === address && resolve()));
}

const states = (member: GroupMember): Record<string, string> =>
  Object.fromEntries(member.members().map(({ name, state }) => [name, state]));

describe('openMembership', () => {
  afterEach(async () => {
    await Promise.all(open.map((member) => member.close()));
    open = [];
    vi.restoreAllMocks();
  });

  it("joins through a seed address without knowing the seed's name", async () => {
    const a = await openMember('a', { secret: 'sixteen or more random bytes' });
    const joined = once(a, 'joined');
    const b = await openMember('b', { secret: 'sixteen or more random bytes', seeds: [a.transport.address] });
    await Promise.all([b.ready(), joined]);
    expect([states(a), states(b)]).toEqual([states(b), { a: 'alive', b: 'alive' }]);
  });

  it('is ready if it has no seeds, or is its own only seed', async () => {
    const a = await openMember('a');
    await a.ready();
    const { address } = a.transport;
    await a.close();
    const again = await openMember('a', { listen: { host: '127.0.0.1', port: portOf(address) }, seeds: [address] });
    await again.ready();
  });

  it('joins a seed that starts later', async () => {
    const a = await openMember('a');
    const { address } = a.transport;
    await a.close();
    const b = await openMember('b', { seeds: [address] });
    const ready = b.ready();
    await openMember('c', { listen: { host: '127.0.0.1', port: portOf(address) } });
    await ready;
    expect(states(b)).toEqual({ b: 'alive', c: 'alive' });
  });

  it('finds a seed that was stopped and started again', async () => {
    const a = await openMember('a');
    const { address } = a.transport;
    const b = await openMember('b', { seeds: [address] });
    await b.ready();
    await a.stop();
    await openMember('c', { listen: { host: '127.0.0.1', port: portOf(address) } });
    while (b.member('c') === undefined) await once(b, 'joined');
  });

  it.each(['meta', 'secrett', 'sedds'])('refuses the misspelled option %s', async (key) => {
    await expect(openMember('a', { [key]: 'a' })).rejects.toMatchObject({ code: 'unknown-option' });
  });

  it('rejects `ready()` with troubleshooting hints when no seed responds', async () => {
    const a = await openMember('a', { cluster: 'another' });
    const b = await openMember('b', { seeds: [a.transport.address] });
    await expect(b.ready({ timeoutMs: 50 })).rejects.toMatchObject({
      code: 'no-seed',
      message: expect.stringContaining('compare addresses, cluster and secret'),
    });
  });

  it('rejects `ready()` with `same-id` if the seed has the same name', async () => {
    const a = await openMember('a');
    const other = await openMember('a', { seeds: [a.transport.address] });
    await expect(other.ready()).rejects.toMatchObject({ code: 'same-id' });
  });

  it('reports `same-id` to `onError` if `ready()` is not called', async () => {
    const a = await openMember('a');
    const error = await new Promise((onError) => void openMember('a', { seeds: [a.transport.address], onError }));
    expect(error).toMatchObject({ code: 'same-id' });
  });

  it('leaks nothing on the signal passed to `ready()`', async () => {
    const any = vi.spyOn(AbortSignal, 'any'); // Node.js leaks a reference on each source signal
    const { signal } = new AbortController();
    await (await openMember('a')).ready({ signal });
    expect(any).not.toHaveBeenCalled();
    expect(getEventListeners(signal, 'abort')).toEqual([]);
  });

  it('does not use the leaky `AbortSignal.any` when retrying a seed', async () => {
    const any = vi.spyOn(AbortSignal, 'any');
    const a = await openMember('a');
    const other = await openMember('a', { seeds: [a.transport.address] }); // rejected, so it retries
    await new Promise<void>((asked) => {
      vi.spyOn(other.transport, 'identify').mockImplementation(() => (asked(), Promise.reject(new Error('away'))));
    });
    expect(any).not.toHaveBeenCalled();
  });

  it("includes the holder's address and a remedy in a name conflict error", async () => {
    const a = await openMember('a');
    const { address } = await joinAsNewer('b', a);
    const b = await openMember('b', { seeds: [a.transport.address] });
    await expect(b.ready()).rejects.toMatchObject({
      code: 'same-id',
      message: expect.stringMatching(`"b" .* at ${address}.* another name`),
    });
  });

  it('does not take a name from a newer, live member', async () => {
    const a = await openMember('a');
    const { address } = await joinAsNewer('b', a);
    await once(await openMember('b', { seeds: [a.transport.address] }), 'conflict');
    expect(a.member('b')?.address).toBe(address);
    expect(a.transport.status().peers).toMatchObject([{ id: 'b', address }]);
  });

  it('rejects `join()` with `same-id` while its name is taken', async () => {
    const a = await openMember('a');
    await joinAsNewer('b', a);
    const b = await openMember('b', { seeds: [a.transport.address] });
    await once(b, 'conflict');
    await expect(b.join(['a'], { timeoutMs: 1 })).rejects.toMatchObject({ code: 'same-id' });
  });

  it('joins automatically once the member that held its name fails', async () => {
    const a = await openMember('a', FAST_INTERVALS);
    const holder = await joinAsNewer('b', a);
    const b = await openMember('b', { ...FAST_INTERVALS, seeds: [a.transport.address] });
    await once(b, 'conflict');
    await Promise.all([seenAt(a, b.transport.address), holder.crash()]);
  });

  it('rejoins once the process that took its name fails', async () => {
    const a = await openMember('a', FAST_INTERVALS);
    const b = await openMember('b', { ...FAST_INTERVALS, seeds: [a.transport.address] });
    await b.ready();
    const [holder] = await Promise.all([joinAsNewer('b', a), once(b, 'conflict')]);
    await Promise.all([seenAt(a, b.transport.address), holder.crash()]);
  });

  it('rejects a pending `ready()` on abort or on close', async () => {
    const stranger = await openMember('stranger', { cluster: 'another' });
    const a = await openMember('a', { seeds: [stranger.transport.address] });
    const controller = new AbortController();
    const [first, second] = [a.ready({ signal: controller.signal }), a.ready()];
    controller.abort(new Error('enough'));
    await expect(first).rejects.toThrow('enough');
    void a.close();
    await expect(second).rejects.toMatchObject({ code: 'closed' });
  });

  it('rotates the key on every member of the group', async () => {
    const secret = 'sixteen or more random bytes';
    const a = await openMember('a', { secret });
    const seeds = [a.transport.address];
    const [b, c] = [await openMember('b', { secret, seeds }), await openMember('c', { secret, seeds })];
    await Promise.all([b.ready(), c.ready()]);
    while (b.members().length < 3) await once(b, 'joined');
    const next = 'another one of enough random bytes';
    let rotation = await b.rotateKey(next);
    while (!rotation.isDone) rotation = await b.rotateKey(next); // on a busy machine an answer may come too late
    const { id, missing } = rotation;
    expect(missing).toEqual([]);
    for (const { transport } of [a, b, c]) expect(transport.keyring!.status()).toEqual([{ id, isPrimary: true }]);
  });

  it('keeps the old key while a member does not confirm the new one, and names that member', async () => {
    const secret = 'sixteen or more random bytes';
    const a = await openMember('a', { secret });
    const b = await openMember('b', { secret, seeds: [a.transport.address] });
    await b.ready();
    await a.close(); // b has not detected this yet
    const { isDone, missing } = await b.rotateKey('another one of enough random bytes', { timeoutMs: 100 });
    expect({ isDone, missing }).toEqual({ isDone: false, missing: ['a'] });
    expect(b.transport.keyring!.status().map(({ isPrimary }) => isPrimary)).toEqual([true, false]);
  });

  it('rejects `rotateKey()` with `no-secret` if no secret is configured', async () => {
    const a = await openMember('a');
    await expect(a.rotateKey('another one of enough random bytes')).rejects.toMatchObject({ code: 'no-secret' });
  });

  it('leaves the group on `stop()`', async () => {
    const a = await openMember('a');
    const b = await openMember('b', { seeds: [a.transport.address] });
    await b.ready();
    const left = once(a, 'left');
    await b.stop();
    expect(await left).toMatchObject([{ name: 'b', state: 'left' }]);
  });

  it.each<[string, Record<string, unknown>]>([
    ['seeds is "nowhere"', { seeds: ['nowhere'] }],
    ['seeds is "10.0.0.1:1"; it must be a list of addresses', { seeds: '10.0.0.1:1' }],
    ['seed is an array; it must be a number; for addresses of members use seeds', { seed: ['127.0.0.1:1'] }],
    ['for addresses of members use seeds', { seed: '127.0.0.1:1' }],
    ['name is "with space"', { name: 'with space' }],
    ["preset is \"x\"; it must be 'local', 'lan' or 'wan'", { preset: 'x' }],
  ])('rejects invalid options: %s', async (message, options) => {
    await expect(openMember('a', options)).rejects.toThrow(message);
  });
});

function portOf(address: string): number {
  return Number(address.split(':')[1]);
}
