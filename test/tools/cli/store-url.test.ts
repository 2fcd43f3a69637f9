import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { driverUrl, readStoreUrl } from '../../../src/services/app/node/url.ts';
import { connectTo, parseEngineUrl } from '../../../src/tools/cli/store/connect.ts';
import { temporaryDirectory } from '../../storage/temporary-journal.ts';
import { serve } from '../inspect/serve.ts';

async function fileWith(text: string): Promise<string> {
  const path = join(await temporaryDirectory(), 'file');
  await writeFile(path, text);
  return path;
}

describe('store URLs', () => {
  it('parses multiple hosts and a percent-encoded user and password', async () => {
    expect(await readStoreUrl('etcd://a%40b:p%2Fw@one:2379,[::1]:2379?prefix=shop/', ['prefix'])).toMatchObject({
      hosts: ['one:2379', '[::1]:2379'],
      username: 'a@b',
      password: 'p/w',
      parameters: { prefix: 'shop/' },
      tls: undefined,
    });
  });

  it('strips the byte-order mark and CRLF from secret files', async () => {
    const file = await fileWith('\uFEFFs3 cret\r\n');
    const url = await readStoreUrl(`nats://me@one?password-file=${file}&token-file=${file}`, ['token']);
    expect([url.password, url.parameters['token']]).toEqual(['s3 cret', 's3 cret']);
  });

  it('enables TLS when `ca-file` is set', async () => {
    expect((await readStoreUrl(`etcd://one?ca-file=${await fileWith('PEM')}`, [])).tls).toEqual({ ca: 'PEM' });
  });

  it.each([
    'postgres://me:p%40ss@one:1,two:2/shop?sslmode=require&options=-c%20a',
    'postgres:///shop?host=/run/postgresql',
    'postgres://one/shop?application_name=a@b',
    'redis://:secret@one/2',
  ])('passes %s to the driver unchanged', async (url) => {
    expect(driverUrl(await readStoreUrl(url, ['prefix']))).toBe(url);
  });

  it("inserts the password from `password-file` and strips quorate's parameters for the driver", async () => {
    const url = `redis://me@one?prefix=a&db=1&tls=true&password-file=${await fileWith('p@ss\n')}`;
    expect(driverUrl(await readStoreUrl(url, ['prefix']))).toBe('redis://me:p%40ss@one?db=1');
  });

  it.each([
    ['etcd://me:hid/den@127.0.0.1:1', '%2F'],
    ['etcd://127.0.0.1:1?ca_file=hidden', 'found ca_file'],
    ['etcd://127.0.0.1:1?token=hidden', 'found token'],
    ['etcd://127.0.0.1:1?tls=yes', 'must be true'],
    ['etcd://127.0.0.1:1?key-file=/no/such/file', 'key-file in --store cannot be read'],
    ['consul://me:hidden@127.0.0.1:1', 'token-file'],
    ['zookeeper://127.0.0.1:1/shop', '?prefix=/shop'],
    ['constructor://127.0.0.1:1?token=hidden', 'must begin with'],
    ['etdc://127.0.0.1:1?password=a@hidden', 'found etdc://'],
    ['me:hidden', 'found none of them'],
  ])('rejects %s without leaking its secret', async (url, said) => {
    const error = (await connectTo({ url, members: {}, secretFile: null }).catch((error: unknown) => error)) as Error;
    expect(error.message).toContain(said);
    expect(error.message).not.toMatch(/hid|den/);
  });
});

it.each([
  ['etcd:one', 'must be like ENGINE://'],
  ['etcd://me:100%@one', 'write it as %25'],
])('rejects the malformed URL %s', async (url, message) => {
  await expect(readStoreUrl(url, [])).rejects.toThrow(message);
});

it.each(['postgres', 'redis'])('%s leaves unknown parameters to its driver', async (scheme) => {
  expect((await parseEngineUrl(scheme, `${scheme}://one?prefix=p&own=1`)).others).toEqual(['own=1']);
});

it.each([
  ['etcd://me:word@HOST/proxy', ['/proxy/v3/', '"me"', '"word"']],
  ['etcd://HOST?prefix=shops/', [btoa('shops/')]],
  ['consul://HOST/proxy?prefix=shops/&token=word', ['/proxy/v1/', 'shops', 'word']],
])('`connectTo` with the URL %s sends a request that contains %j', async (address, parts) => {
  let sent = '';
  const server = await serve(async (request) => {
    sent += [request.url, ...request.headers.values(), await request.text()].join(' ');
    return Response.json({ code: 7, message: 'permission denied' }, { status: 403 });
  });
  const url = address.replace('HOST', new URL(server).host);
  await expect(connectTo({ url, members: {}, secretFile: null })).rejects.toThrow();
  for (const part of parts) expect(sent).toContain(part);
});
