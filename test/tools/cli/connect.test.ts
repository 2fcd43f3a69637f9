import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, it, vi } from 'vitest';
import { withEngine, type EngineLocation } from '../../../src/tools/cli/engines.ts';
import { natsOptions, parseEngineUrl } from '../../../src/tools/cli/store/connect.ts';
import { temporaryDirectory } from '../../storage/temporary-journal.ts';

async function fileWith(text: string): Promise<string> {
  const path = join(await temporaryDirectory(), 'file');
  await writeFile(path, text);
  return path;
}

/** Runs a failing command on mock engines, and returns what happened, in order. */
async function recordSteps(location: EngineLocation): Promise<unknown[]> {
  const steps: unknown[] = [];
  const open = (name: string, options: unknown): AsyncDisposable => {
    steps.push({ [name]: options });
    return { [Symbol.asyncDispose]: () => Promise.resolve(void steps.push('closed')) };
  };
  await withEngine(
    location,
    {
      noun: 'queues',
      tables: ['usual', 'jobs'],
      sql: ({ prefix }) => open('sql', prefix),
      members: (options) => Promise.resolve(open('members', options)),
      redis: (options) => Promise.resolve(open('redis', options)),
      app: vi.fn(),
      other: vi.fn(),
    },
    async () => {
      await Promise.resolve();
      steps.push('used');
      throw new Error('failed');
    },
  ).catch((error: Error) => steps.push(error.message));
  return steps;
}

it.each(['redis', 'rediss', 'redis+sentinel', 'rediss+cluster'])(
  'a %s URL passes its prefix and TLS options to the engine',
  async (scheme) => {
    const url = `${scheme}://me:pw@a:1,b:2/3`;
    expect(await recordSteps({ url: `${url}?prefix=shop&servername=c`, members: {}, secretFile: null })).toEqual([
      { redis: { url, prefix: 'shop', tls: { servername: 'c' }, timeoutMs: 10_000 } },
      'used',
      'closed',
      'failed',
    ]);
  },
);

it('the CLI connects to members using the given cluster name and secret', async () => {
  const given = { members: { a: 'a:1', b: 'b:2' }, cluster: 'shop' };
  const [opened] = await recordSteps({ ...given, url: null, secretFile: await fileWith('word\n') });
  expect(opened).toEqual({ members: { ...given, secret: 'word', timeoutMs: 10_000, callTimeoutMs: 4000 } });
});

it.each([
  [undefined, 'usual'],
  ['shop', 'shop'],
])('the CLI rejects a database that lacks the tables for --prefix %s', async (prefix, used) => {
  expect(await recordSteps({ database: `sqlite:${await fileWith('')}`, prefix })).toEqual([
    { sql: used },
    'closed',
    expect.stringContaining(`no table ${used}_jobs`),
  ]);
});

it.each([
  ['word@a,b', { token: 'word' }],
  ['me:pw@a,b', { username: 'me', password: 'pw' }],
  ['a,b?token=t&replicas=3&tls=true', { token: 't', replicas: 3, tls: {} }],
  ['a,b?credentials=c&nkey=n', { credentials: 'c', nkey: 'n' }],
])('parses nats://%s as %j', async (address, options) => {
  expect(natsOptions(await parseEngineUrl('nats', `nats://${address}`))).toEqual({ servers: ['a', 'b'], ...options });
});
