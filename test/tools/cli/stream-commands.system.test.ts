import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import type { StreamRecord, Streams } from '../../../src/entries/stream.js';
import { connectNatsStreams } from '../../../src/entries/stream/nats.js';
import { openStreams } from '../../../src/entries/stream/node.js';
import { connectRedisStreams } from '../../../src/entries/stream/redis.js';
import { sqlStreams } from '../../../src/entries/stream/sql.js';
import { runCommand } from '../../../src/tools/cli/run.js';
import { isInstalled } from '../../engines/installed.js';
import { startNats } from '../../engines/nats.js';
import { startRedis } from '../../engines/redis.js';
import { bundledForTests } from '../../process/bundle.js';
import { freePorts } from '../../process/free-ports.js';
import { dialectsHere, startDatabase } from '../../services/transaction/databases.js';
import { Operator, PATIENCE } from './operator.js';

/** Streams, and the options by which the command reaches them. */
type Place = readonly [streams: Streams, flags: string];

const quiet = { onError: () => {}, log: () => {} };

function folder(): string {
  const path = mkdtempSync(join(tmpdir(), 'quorate-stream-'));
  onTestFinished(() => rmSync(path, { recursive: true }));
  return path;
}

async function embedded(directory = folder(), cluster = 'shop', at?: string): Promise<Place> {
  const a = at ?? `127.0.0.1:${(await freePorts(1))[0]}`;
  const streams = await openStreams({ id: 'a', members: { a }, directory, cluster, ...quiet });
  return [streams, `--member a=${a} --cluster ${cluster}`];
}

async function redis(): Promise<Place> {
  const server = await startRedis();
  onTestFinished(() => server.stop());
  const url = `redis://127.0.0.1:${server.port}`;
  return [await connectRedisStreams({ url, prefix: 'shop:', ...quiet }), `--store ${url}?prefix=shop:`];
}

async function nats(): Promise<Place> {
  const server = await startNats();
  onTestFinished(() => server.stop());
  const host = `127.0.0.1:${server.port}`;
  return [await connectNatsStreams({ servers: host, prefix: 'shop', ...quiet }), `--store nats://${host}?prefix=shop`];
}

async function sql(dialect: (typeof dialectsHere)[number]): Promise<Place> {
  const host = await startDatabase(dialect);
  onTestFinished(() => host.stop());
  const streams = sqlStreams({ database: host.open(), prefix: 'shop', pollMs: 20, ...quiet });
  return [streams, `--database ${host.address} --prefix shop`];
}

/** Starts a command. `printed` grows while it runs. */
function start(call: string, closed?: AbortSignal): { printed: { out: string; error: string }; code: Promise<number> } {
  const printed = { out: '', error: '' };
  const to = (name: keyof typeof printed) => (text: string) => void (printed[name] += text);
  return { printed, code: runCommand(call.split(' '), { out: to('out'), error: to('error'), closed }) };
}

async function quorate(call: string): Promise<{ code: number; out: string; error: string }> {
  const { printed, code } = start(call);
  return { code: await code, ...printed };
}

const places: (readonly [string, () => Promise<Place>])[] = [
  ['the embedded engine', () => embedded()],
  ...dialectsHere.map((dialect) => [dialect, () => sql(dialect)] as const),
  ...(isInstalled('redis') ? [['Redis', redis] as const] : []),
  ...(isInstalled('nats') ? [['NATS', nats] as const] : []),
];

describe('quorate stream', () => {
  it.each(places)('shows and steers streams on %s, and creates none', async (_, open) => {
    const [streams, flags] = await open();
    onTestFinished(() => streams.close());
    const call = (text: string): ReturnType<typeof quorate> => quorate(`stream ${text} ${flags}`);
    const lines = async (text: string): Promise<unknown[]> => {
      const { code, out } = await call(`${text} --json`);
      expect(code, out).toBe(0);
      return JSON.parse(`[${out.trim().split('\n').join()}]`) as unknown[];
    };
    const orders = streams.stream('orders', { partitions: 2 });
    await orders.append([1, 2, 3].map((data) => ({ key: 'a\u001b[2J\n', data })));
    const handler = ({ data }: StreamRecord): unknown => data !== 2 || Promise.reject(new Error('no\u001b address'));
    const consumer = orders.consume('mail', handler, { maxAttempts: 1 });
    await consumer.group.untilCaughtUp();
    await consumer.close();

    expect(await lines('list')).toMatchObject([{ name: 'orders', partitions: 2, records: 3, groups: ['mail'] }]);
    expect((await call('tail orders --last 1')).out).toMatch(/^\S+Z\t\d\.\d\ta\\u001b\[2J\\n\t3\n$/);
    expect((await call('dead orders mail')).out).toMatch(/^id .* error\n.* 2 +no\\u001b address\n$/);
    const [first] = (await lines('tail orders --from 2000-01-01')) as StreamRecord[];
    expect(await lines(`seek orders mail ${first!.position}`)).toMatchObject([{ ok: true, lag: 2 }]);
    await lines('pause orders mail');
    expect((await call('groups')).out).toMatch(/\norders +mail +0 +2 +1 +paused\n$/);
    await lines('resume orders mail');
    expect(await lines('dead orders mail --drop')).toMatchObject([{ dropped: 1 }]);
    expect(await lines('groups orders mail')).toMatchObject([{ isPaused: false, dead: 0, partitions: [{}, {}] }]);

    for (const text of ['tail order', 'seek order mail end --create', 'pause orders mial'])
      expect(await call(text)).toMatchObject({ code: 1, out: '', error: expect.stringContaining('[not-found]') });
    expect((await call('seek orders new other:0.0 --create')).code).toBe(2);
    expect((await streams.streams()).map(({ name }) => name)).toEqual(['orders', 'orders.mail.dead']);
    expect(await orders.groups()).toEqual(['mail']);

    const closed = new AbortController();
    const { printed, code } = start(`stream tail orders --last 1 --follow ${flags}`, closed.signal);
    await expect.poll(() => printed.out, PATIENCE).toMatch(/\t3\n$/);
    await orders.append({ data: 4 });
    await expect.poll(() => printed.out, PATIENCE).toMatch(/^.*\t3\n.*\t4\n$/);
    closed.abort();
    expect(await code).toBe(0);
  });
});

it('quorate cluster backs up members of streams, and a restored cluster has their records', async () => {
  const [root, address] = [folder(), `127.0.0.1:${(await freePorts(1))[0]}`];
  const [streams, flags] = await embedded(join(root, 'a'), 'shop', address);
  onTestFinished(() => streams.close());
  await streams.stream('orders').append({ data: 'kept' });
  const restore = `journal restore ${root}/backup ${root}/new --as-new-cluster new --member a=${address}`;
  for (const call of ['status', `backup ${root}/backup`])
    expect(await quorate(`cluster ${call} --group streams ${flags}`)).toMatchObject({ code: 0 });
  await streams.close();
  expect(await quorate(restore)).toMatchObject({ code: 0 });
  const [restored, other] = await embedded(join(root, 'new', 'a'), 'new', address);
  onTestFinished(() => restored.close());
  expect((await quorate(`stream tail orders ${other}`)).out).toMatch(/\t"kept"\n$/);
});

describe('quorate cluster start --group streams', { timeout: 120_000 }, () => {
  const program = bundledForTests(['src/tools/cli/main.ts']);

  it('runs a member with its page', async () => {
    const operator = await Operator.open(program('main'));
    await operator.type('export QUORATE_MEMBERS=a=10.0.0.1:4100');
    await operator.type('quorate cluster start --id a --group streams --directory /var/lib/quorate/a --http-port 0');
    expect((await operator.run('quorate stream')).text).toContain('there are no streams');
    const [url] = /http:[^;]+/.exec(operator.members.get('a')!.text)!;
    const parts = { streams: { kind: 'streams' }, 'streams.member': { kind: 'log' }, disks: { status: [{}] } };
    expect(await (await fetch(`${url}status`)).json()).toMatchObject({ parts });
    expect(await (await fetch(`${url}metrics`)).text()).toMatch(/^quorate_streams_up /m);
  });
});
