import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Etcd3, EtcdLeaseInvalidError, EtcdLockFailedError } from 'etcd3';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { bundledForTests } from '../../../e2e/process/bundle.ts';
import { freePorts } from '../../../e2e/process/free-ports.ts';
import { findProgram, isInstalled } from '../../../support/servers/installed.ts';
import { SLOW_POLL } from '../../../tools/cli/operator.ts';
import { Authority } from '../../../transport/certificates.ts';
import { NO_PROXY, EtcdClient } from './client.ts';

const program = bundledForTests(['src/tools/cli/main.ts']);
const TOKEN = 'a-token-of-a-test';

function start(command: string, args: readonly string[], input = '') {
  const child = spawn(command, args, { env: { PATH: process.env['PATH'], ETCDCTL_API: '3' } });
  const started = { child, text: '', ended: once(child, 'close').then(([code]) => code as number | null) };
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (data) => (started.text += String(data)));
  child.stdin.on('error', () => {}).end(input);
  return started;
}

let folder: string;
let endpoints: string[];
const members: ReturnType<typeof start>[] = [];

/** Starts members that serve the etcd API, and resolves with their endpoints. */
async function startCluster(ids: readonly string[], flags: readonly string[]): Promise<string[]> {
  const ports = await freePorts(2 * ids.length);
  const all = ids.flatMap((id, at) => ['--member', `${id}=127.0.0.1:${ports[ids.length + at]}`]);
  const started = ids.map((id, at) => {
    const own = ['--id', id, '--directory', join(folder, id), '--etcd-port', `${ports[at]}`];
    return start(process.execPath, [program('main'), 'cluster', 'start', ...own, ...all, ...flags]);
  });
  members.push(...started);
  for (const member of started) while (!/^\w leads/m.test(member.text)) await once(member.child.stdout, 'data');
  return ids.map((_, at) => `127.0.0.1:${ports[at]}`);
}

beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), 'quorate-etcd-'));
  await writeFile(join(folder, 'token'), TOKEN);
  endpoints = await startCluster(['a', 'b', 'c'], ['--token-file', join(folder, 'token')]);
});

afterAll(async () => {
  for (const { child } of members) child.kill('SIGKILL');
  await Promise.all(members.map(({ ended }) => ended));
  await rm(folder, { recursive: true });
});

describe('the `etcd3` package, against a cluster started by the CLI', () => {
  function connect(at = 0): Etcd3 {
    const client = new Etcd3({
      hosts: endpoints[at]!,
      auth: { username: 'any', password: TOKEN },
      grpcOptions: NO_PROXY,
    });
    onTestFinished(() => client.close());
    return client;
  }

  it('puts, gets and sorts', async () => {
    const [one, other] = [connect(0), connect(1)];
    for (const [key, value] of Object.entries({ 'sort/a': '2', 'sort/b': '3', 'sort/c': '1' }))
      await one.put(key).value(value);
    expect(await other.get('sort/b')).toBe('3');
    expect(await other.getAll().prefix('sort/').sort('Value', 'Descend').keys()).toEqual([
      'sort/b',
      'sort/a',
      'sort/c',
    ]);
  });

  it('renews a lease, and deletes its keys on revocation', async () => {
    const client = connect();
    const lease = client.lease(60);
    await lease.put('leased').value('1');
    expect((await lease.keepaliveOnce()).TTL).toBe('60');
    const id = await lease.grant();
    await lease.revoke();
    expect(await client.get('leased')).toBeNull();
    await expect(client.put('leased').lease(id).exec()).rejects.toThrow(EtcdLeaseInvalidError);
  });

  it('grants a lock to one client at a time', async () => {
    const [lock, other] = [await connect(0).lock('lock').acquire(), connect(1)];
    await expect(other.lock('lock').acquire()).rejects.toThrow(EtcdLockFailedError);
    await lock.release();
    expect(await other.lock('lock').do(() => 'taken')).toBe('taken');
  });

  it('elects the next candidate when the leader resigns', async () => {
    const [one, other, reader] = [connect(0).election('office'), connect(1).election('office'), connect(2)];
    const first = await one.campaign('first').wait();
    const second = other.campaign('second');
    const elected = second.wait();
    const values = () =>
      reader.getAll().prefix('election/office/').sort('Create', 'Ascend').strings().then(Object.values);
    await expect.poll(values).toEqual(['first', 'second']);
    await first.resign();
    await elected;
    expect(await values()).toEqual(['second']);
    await second.resign();
  });

  it('loses no increments when transactions contend', async () => {
    const clients = [0, 1, 2].map(connect);
    const add = (client: Etcd3) =>
      client
        .stm({ retries: 20 })
        .transact(async (tx) => tx.put('sum').value(((await tx.get('sum').number()) ?? 0) + 1));
    await Promise.all([...clients, ...clients].map(add));
    expect(await clients[0]!.get('sum').number()).toBe(6);
  });

  it('routes events to the right watch when two watches share a stream', async () => {
    const [client, heard] = [connect(2), [] as string[]];
    const watchers = await Promise.all([client.watch().key('x').create(), client.watch().prefix('y/').create()]);
    watchers.forEach((watcher, at) => watcher.on('put', ({ key }) => heard.push(`${at} ${key.toString()}`)));
    for (const key of ['y/1', 'z', 'x']) await client.put(key).value('');
    await expect.poll(() => heard).toEqual(['1 y/1', '0 x']);
    await Promise.all(watchers.map((watcher) => watcher.cancel()));
  });
});

describe.runIf(isInstalled('etcdctl'))('etcdctl, against a cluster started by the CLI', () => {
  const defaultFlags = (): string[] => ['--endpoints', endpoints.join(), '--user', `any:${TOKEN}`];

  function startEtcdctl(line: string, input = '', flags = defaultFlags()): ReturnType<typeof start> {
    const timeouts = ['--dial-timeout', '60s', '--command-timeout', '60s'];
    const started = start(findProgram('etcdctl')!, [...flags, ...timeouts, ...line.split(' ')], input);
    onTestFinished(async () => void (started.child.kill('SIGKILL'), await started.ended));
    return started;
  }

  async function run(...call: Parameters<typeof startEtcdctl>): Promise<string> {
    const started = startEtcdctl(...call);
    const code = await started.ended;
    return code === 0 ? started.text : `${code}: ${started.text}`;
  }

  const revision = async (): Promise<number> => Number(/"revision":(\d+)/.exec(await run('get none -w json'))![1]);

  it('puts, gets and deletes', async () => {
    expect([await run('put k/1 one'), await run('put k/2 two')]).toEqual(['OK\n', 'OK\n']);
    expect(await run('get --prefix k/')).toBe('k/1\none\nk/2\ntwo\n');
    expect([await run('del --prefix k/'), await run('get k/1')]).toEqual(['2\n', '']);
  });

  it('runs a transaction', async () => {
    const script = 'version("t") = "0"\n\nput t new\n\nget t\n\n';
    expect([await run('txn', script), await run('txn', script)]).toEqual(['SUCCESS\n\nOK\n', 'FAILURE\n\nt\nnew\n']);
  });

  it('watches from a revision, with previous values', async () => {
    const from = (await revision()) + 1;
    await run('put w 1');
    const watch = startEtcdctl(`watch w --prev-kv --rev ${from}`);
    await run('del w');
    await expect.poll(() => watch.text, SLOW_POLL).toBe('PUT\nw\n1\nDELETE\nw\n1\nw\n\n');
  });

  it('grants, renews, shows and revokes a lease', async () => {
    const id = /^lease (\w+) granted with TTL\(600s\)/.exec(await run('lease grant 600'))![1]!;
    await run(`put l 1 --lease ${id}`);
    expect(await run(`lease keep-alive --once ${id}`)).toContain('keepalived with TTL(600)');
    expect(await run(`lease timetolive --keys ${id}`)).toContain('attached keys([l])');
    expect(await run('lease list')).toContain(id);
    expect([await run(`lease revoke ${id}`), await run('get l')]).toEqual([`lease ${id} revoked\n`, '']);
  });

  it('compacts the history, so that reading an older revision fails', async () => {
    for (const value of [1, 2, 3]) await run(`put c ${value}`);
    const last = await revision();
    expect(await run(`compaction ${last}`)).toBe(`compacted revision ${last}\n`);
    expect(await run(`get c --rev ${last - 1}`)).toContain('required revision has been compacted');
  });

  it.each([
    ['lock', 'lock job', 'lock job'],
    ['office', 'elect job first', 'elect job second'],
  ])('hands the %s to the next waiter when its holder exits', async (_, first, second) => {
    const holder = startEtcdctl(first);
    await expect.poll(() => holder.text, SLOW_POLL).toMatch(/^job\//);
    const next = startEtcdctl(second);
    await expect
      .poll(async () => (await run('get --prefix job/ --keys-only')).match(/^job\//gm), SLOW_POLL)
      .toHaveLength(2);
    expect(next.text).toBe('');
    holder.child.kill('SIGINT');
    await expect.poll(() => next.text, SLOW_POLL).toMatch(/^job\//);
    next.child.kill('SIGINT');
    expect(await Promise.all([holder.ended, next.ended])).toEqual([0, 0]);
  });

  it('shows the same ids in `member list` and `endpoint status`, with exactly one leader', async () => {
    const rows = async (line: string) =>
      (await run(line))
        .trim()
        .split('\n')
        .map((row) => row.split(', '));
    const [list, statuses] = [await rows('member list'), await rows('endpoint status')];
    expect(list.map(([id, , name]) => [name, id]).sort()).toEqual(statuses.map(([, id], at) => ['abc'[at], id]));
    await expect.poll(async () => (await rows('endpoint status')).filter((row) => row[4] === 'true')).toHaveLength(1);
  });

  it('finds all endpoints healthy, and no alarm', async () => {
    expect((await run('endpoint health')).match(/is healthy/g)).toHaveLength(3);
    expect((await run('endpoint health --cluster')).match(/is healthy/g)).toHaveLength(3);
    expect(await run('alarm list')).toBe('');
  });

  it('is refused without the token', async () => {
    expect(await run('put k 1', '', ['--endpoints', endpoints[0]!])).toMatch(/^1: [^]*user name is empty/);
  });

  it('authenticates with a client certificate instead of the token', async () => {
    const names = [{ type: 'ip', value: '127.0.0.1' }] as const;
    const identity = await (await Authority.create('store')).issue('d', { names });
    const [cert, key, ca] = [join(folder, 'cert'), join(folder, 'key'), join(folder, 'ca')];
    await Promise.all([writeFile(cert, identity.cert), writeFile(key, identity.key), writeFile(ca, identity.ca)]);
    const page = ['--http-port', '0', '--token-file', join(folder, 'token')];
    const tls = ['--etcd-host', '127.0.0.1', '--etcd-cert-file', cert, '--etcd-key-file', key, '--etcd-ca-file', ca];
    const [endpoint] = await startCluster(['d'], [...page, ...tls]);
    const flags = ['--endpoints', `https://${endpoint}`, '--cacert', ca, '--cert', cert, '--key', key];
    expect(await run('put k 1', '', flags)).toBe('OK\n');
    await expect(fetch(`http://${endpoint}/version`)).rejects.toThrow();
  });

  it('keeps watching when a member shuts down', async () => {
    const from = (await revision()) + 1;
    const watch = startEtcdctl(`watch s --rev ${from}`);
    await run('put s 1');
    await expect.poll(() => watch.text, SLOW_POLL).toBe('PUT\ns\n1\n');
    members[0]!.child.kill('SIGTERM');
    expect(await members[0]!.ended).toBe(0);
    await run('put s 2', '', ['--endpoints', endpoints[1]!, '--user', `any:${TOKEN}`]);
    await expect.poll(() => watch.text, SLOW_POLL).toContain('PUT\ns\n1\nPUT\ns\n2\n');
  });
});

it('the etcd server started by the CLI rejects requests for an unknown hostname', async () => {
  const options = { ...NO_PROXY, 'grpc.default_authority': 'other.example' };
  const client = new EtcdClient(Number(endpoints[1]!.split(':')[1]), options);
  onTestFinished(() => client.close());
  expect(await client.ask('Maintenance/Status', {}, { token: TOKEN })).toMatch(/^7 /);
});
