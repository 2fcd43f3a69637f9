import { readdir } from 'node:fs/promises';
import { describe, expect, it } from 'vitest';
import { openApp } from '../../../src/entries/app.ts';
import { openStore } from '../../../src/entries/coordination/node.ts';
import { openJobs } from '../../../src/entries/jobs/node.ts';
import { openMembership } from '../../../src/entries/membership/node.ts';
import { defineState, map } from '../../../src/entries/state.ts';
import { openMember } from '../../../src/entries/state/node.ts';
import { openStreams } from '../../../src/entries/stream/node.ts';
import { requireProtection } from '../../../src/transport/secrets.ts';
import { temporaryDirectory } from '../../storage/temporary-journal.ts';

const state = defineState({ notes: map<string, string>() }, {}, {});
const unprotected = { code: 'invalid-option', message: expect.stringContaining('secret is not set') };
/** An address that is reserved for documentation. */
const FAR = '192.0.2.1';

describe.each<[string, (options: never) => Promise<unknown>]>([
  ['openMember', (options: Parameters<typeof openStore>[0]) => openMember({ ...options, state })],
  ['openStore', openStore],
  ['openJobs', openJobs],
  ['openStreams', openStreams],
  ['openApp', ({ members, ...options }: { members: { a: string } }) => openApp(`quorate://a=${members.a}`, options)],
])('%s without a secret', (_name, open) => {
  it.each([
    ['an address beyond loopback', { members: { a: `${FAR}:1` } }],
    ['an unset secret', { members: { a: `${FAR}:1` }, secret: undefined }],
    ['a listen address beyond loopback', { members: { a: '127.0.0.1:1' }, listen: { host: FAR, port: 1 } }],
  ])('refuses %s, and creates nothing', async (_case, options) => {
    const directory = await temporaryDirectory();
    await expect(open({ id: 'a', directory, ...options } as never)).rejects.toMatchObject(unprotected);
    expect(await readdir(directory)).toEqual([]);
  });

  it('starts with `secret: null`', async () => {
    const options = { id: 'a', members: { a: `${FAR}:1` }, listen: { host: '127.0.0.1', port: 0 }, secret: null };
    await using member = (await open({
      ...options,
      directory: await temporaryDirectory(),
    } as never)) as AsyncDisposable;
    expect(member).toBeDefined();
  });
});

it('openMembership refuses to listen beyond loopback without a secret', async () => {
  await expect(openMembership({ name: 'a', listen: { host: FAR, port: 0 } })).rejects.toMatchObject(unprotected);
});

it('a client of an app refuses members beyond loopback without a secret', async () => {
  await expect(openApp(`quorate://a=${FAR}:1`)).rejects.toMatchObject(unprotected);
});

it.each([
  [['127.0.0.1', 'localhost', '::1'], {}, true],
  [['127.0.0.1', 'far.invalid'], {}, false],
  [['0.0.0.0'], { secret: undefined }, false],
  [['0.0.0.0'], { secret: null }, true],
  [['0.0.0.0'], { secret: 'x'.repeat(16) }, true],
  [['0.0.0.0'], { tls: {} }, true],
  [['0.0.0.0'], { tls: { clientCertificates: false } }, false],
])('`requireProtection` checks the hosts %j with the options %j (accepted: %s)', (hosts, options, isAccepted) => {
  const check = expect(() => requireProtection(options, hosts));
  (isAccepted ? check.not : check).toThrow();
});
