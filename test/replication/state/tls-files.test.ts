import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it, onTestFinished, vi } from 'vitest';
import { fromFiles, reloadingTls, TlsReloader, type TlsFiles } from '../../../src/replication/state/node/tls-files.ts';
import { VirtualClock } from '../../../src/tools/testing/virtual-clock.ts';
import { checkIdentity } from '../../../src/transport/tcp/tls-options.ts';
import { authority } from '../../transport/tls-setup.ts';

const folder = mkdtempSync(join(tmpdir(), 'quorate-tls-'));
afterAll(() => rmSync(folder, { recursive: true }));
const files = { ca: join(folder, 'ca'), cert: join(folder, 'cert'), key: join(folder, 'key') };
const next = await authority.issue('a');

it.each([
  ['the old key', { key: (await authority.issue('a')).key }],
  ['an empty certificate', { cert: '' }],
  ['a truncated chain', { cert: `${next.cert}\n${next.ca.slice(0, 99)}` }],
  ['a truncated CA bundle', { ca: `${next.ca}\n---` }],
  ['a certificate that is not valid yet', await authority.issue('a', { notYetValid: true })],
])('`TlsReloader` warns once about a renewal with %s, and applies the corrected files once', async (_, broken) => {
  const [apply, warn] = [vi.fn(checkIdentity), vi.fn()];
  const reloader = new TlsReloader(files, apply, { log: (level) => level === 'warn' && warn() });
  reloader.stop();
  const afterPolls = async (polls: number, contents: typeof next) => {
    for (const name of ['ca', 'cert', 'key'] as const) writeFileSync(files[name], contents[name]);
    for (let n = 0; n < polls; n++) await reloader.poll();
    return [apply.mock.results.filter(({ type }) => type === 'return').length, warn.mock.calls.length];
  };
  expect(await afterPolls(5, { ...next, ...broken })).toEqual([0, 0]);
  expect(await afterPolls(20, { ...next, ...broken })).toEqual([0, 1]);
  expect(await afterPolls(1, next)).toEqual([0, 1]);
  expect(await afterPolls(3, next)).toEqual([1, 1]);
});

function write(contents: typeof next): void {
  for (const name of ['ca', 'cert', 'key'] as const) writeFileSync(files[name], contents[name]);
}

function reloaderOf(paths: TlsFiles) {
  const [apply, log] = [vi.fn(), vi.fn()];
  const reloader = new TlsReloader(paths, apply, { log, clock: new VirtualClock() });
  const poll = async (times: number, contents = next): Promise<void> => {
    write(contents);
    for (let n = 0; n < times; n++) await reloader.poll();
  };
  return { reloader, apply, log, poll };
}

it('`TlsReloader` skips an expired certificate, and warns again if it returns after a renewal', async () => {
  const { apply, log, poll } = reloaderOf(files);
  const expired = await authority.issue('a', { expired: true });
  for (const contents of [expired, next, expired]) await poll(11, contents);
  expect([apply.mock.calls.length, log.mock.calls.length]).toEqual([1, 2]);
});

it('`TlsReloader` applies each new CA if the other paths are absent or not regular files', async () => {
  const { apply, poll } = reloaderOf({ ca: files.ca, key: folder });
  for (const ca of ['first', 'second', 'first']) await poll(2, { ...next, ca });
  expect(apply.mock.calls).toEqual([[{ ca: 'first' }], [{ ca: 'second' }], [{ ca: 'first' }]]);
});

it('`TlsReloader` skips polls while it reads the files', async () => {
  const { reloader, apply } = reloaderOf(files);
  write(next);
  await reloader.poll();
  await Promise.all([reloader.poll(), reloader.poll().then(() => expect(apply).not.toHaveBeenCalled())]);
  expect(apply).toHaveBeenCalledOnce();
});

function transportWith(options: Parameters<typeof reloadingTls>[1]) {
  const [clock, renewTls, close] = [new VirtualClock(), vi.fn(), vi.fn(async () => {})];
  const poll = vi.spyOn(TlsReloader.prototype, 'poll');
  onTestFinished(() => poll.mockRestore());
  const transport = reloadingTls({ renewTls, close } as never, { ...options, clock });
  const tick = async (): Promise<void> => {
    clock.advance(1000);
    await poll.mock.results.at(-1)?.value;
  };
  return { transport, renewTls, close, poll, tick };
}

it('a transport gets the renewed files together with its other TLS options', async () => {
  const { renewTls, tick } = transportWith({ tls: fromFiles({ ...next }, { ca: files.ca }) });
  write({ ...next, ca: 'renewed' });
  await tick().then(tick);
  expect(renewTls.mock.calls).toEqual([[{ ...next, ca: 'renewed' }]]);
});

it('closing a transport stops the polling of its TLS files', async () => {
  const { transport, close, poll, tick } = transportWith({ tls: fromFiles({ ...next }, files) });
  await transport.close().then(tick);
  expect([close.mock.calls.length, poll.mock.calls.length]).toEqual([1, 0]);
});

it.each([{}, { tls: next }])('a transport without TLS files does not poll (%#)', async (options) => {
  const { poll, tick } = transportWith(options);
  await tick();
  expect(poll).not.toHaveBeenCalled();
});
