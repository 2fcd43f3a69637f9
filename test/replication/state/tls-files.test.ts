import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it, vi } from 'vitest';
import { checkIdentity } from '../../../src/io/transport/tcp/tls-options.js';
import { TlsReloader } from '../../../src/replication/state/node/tls-files.js';
import { authority } from '../../io/transport/tls-setup.js';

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
