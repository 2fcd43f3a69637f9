import { expect, it, onTestFinished, vi } from 'vitest';
import { openMembership, type OpenMembershipOptions } from '../../../../src/entries/membership/node.ts';

async function open(name: string, options: Partial<OpenMembershipOptions> = {}) {
  const member = await openMembership({ name, listen: { host: '127.0.0.1', port: 0 }, preset: 'local', ...options });
  onTestFinished(() => member.close());
  return member;
}

it("a new member joins through its seed and receives the seed's metadata", async () => {
  const a = await open('a', { metadata: { zone: 'x' } });
  const b = await open('b', { seeds: [a.transport.address] });
  await b.ready();
  expect(b.member('a')).toMatchObject({ state: 'alive', metadata: { zone: 'x' } });
});

it('a member joins through a seed that is added to the array while it opens', async () => {
  const [a, seeds] = [await open('a'), [] as string[]];
  const opening = open('b', { seeds });
  seeds.push(a.transport.address);
  const b = await opening;
  await b.ready();
  expect(b.member('a')).toMatchObject({ state: 'alive' });
});

it('a cluster can rotate its shared secret', async () => {
  const member = await open('a', { secret: 'sixteen or more random bytes' });
  const { id } = await member.rotateKey('sixteen or more other bytes');
  expect(member.transport.keyring?.status()).toMatchObject([{ id }]);
});

it('a member leaves the group and closes its transport only once when stopped twice', async () => {
  const member = await open('a');
  const close = vi.spyOn(member.transport, 'close');
  await Promise.all([member.stop(), member.stop()]);
  expect(member.hasLeft).toBe(true);
  expect(close).toHaveBeenCalledOnce();
});

it('a member stops waiting for a seed on timeout or abort', async () => {
  const a = await open('a', { cluster: 'other', onError() {} });
  const b = await open('b', { seeds: [a.transport.address], onError() {} });
  await expect(b.ready({ timeoutMs: 1 })).rejects.toMatchObject({ code: 'no-seed' });
  await expect(b.ready({ signal: AbortSignal.abort(new Error('enough')) })).rejects.toThrow('enough');
});

it('`rotateKey` rejects with `no-secret` if no secret is configured', async () => {
  const member = await open('a');
  await expect(member.rotateKey('sixteen or more other bytes')).rejects.toMatchObject({ code: 'no-secret' });
});

it('a member releases its port if it fails to open because of an invalid protocol option', async () => {
  const first = await open('a');
  const listen = { host: '127.0.0.1', port: Number(first.transport.address.split(':')[1]) };
  await first.close();
  await expect(open('a', { listen, gossipFanout: 0 })).rejects.toThrow('gossipFanout');
  await expect(open('a', { listen })).resolves.toBeDefined();
});

it('a member opened with `stopOnSignals` listens for SIGTERM until it is closed', async () => {
  const before = process.listenerCount('SIGTERM');
  const member = await open('a', { stopOnSignals: true });
  expect(process.listenerCount('SIGTERM')).toBeGreaterThanOrEqual(1);
  await member.close();
  expect(process.listenerCount('SIGTERM')).toBe(before);
});

it('`rotateKey` on a new member waits to join first, so that its peers get the new key', async () => {
  const options = { secret: 'sixteen or more random bytes', gossipIntervalMs: 5 };
  const a = await open('a', options);
  const b = await open('b', { ...options, seeds: [a.transport.address] });
  const { id } = await b.rotateKey('sixteen or more other bytes', { timeoutMs: 30_000 });
  expect(a.transport.keyring?.status()).toMatchObject([{ id }]);
});

it('`rotateKey` warns about failed members that did not receive the new key', async () => {
  const log = vi.fn();
  const a = await open('a', { secret: 'sixteen or more random bytes', log });
  const { self } = a.status();
  vi.spyOn(a, 'members').mockReturnValue([
    self,
    { ...self, name: 'b', state: 'failed' },
    { ...self, name: 'c', state: 'left' },
  ]);
  await a.rotateKey('sixteen or more other bytes');
  expect(JSON.stringify(log.mock.calls)).toContain('failed members (b)');
});

it('a query on a new member waits to join first, so that it asks the whole group', async () => {
  const a = await open('a', { gossipIntervalMs: 5 });
  const b = await open('b', { gossipIntervalMs: 5, seeds: [a.transport.address] });
  for (const one of [a, b]) one.answer('version', () => 1);
  const { answers } = await b.query('version', null, { timeoutMs: 30_000 });
  expect([...answers.keys()].sort()).toEqual(['a', 'b']);
});

it('`rotateKey` rejects and changes no key if no seed responds', async () => {
  const stranger = await open('a', { secret: 'the secret of another group', log() {} });
  const b = await open('b', { secret: 'sixteen or more random bytes', seeds: [stranger.transport.address], log() {} });
  await expect(b.rotateKey('sixteen or more other bytes', { timeoutMs: 100 })).rejects.toMatchObject({
    code: 'no-seed',
  });
  expect(b.transport.keyring?.status()).toHaveLength(1);
});
