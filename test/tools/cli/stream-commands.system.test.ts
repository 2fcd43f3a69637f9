import { describe, expect, it, onTestFinished } from 'vitest';
import { connectNatsStreams } from '../../../src/entries/stream/nats.ts';
import { connectRedisStreams } from '../../../src/entries/stream/redis.ts';
import { sqlStreams } from '../../../src/entries/stream/sql.ts';
import { isThorough } from '../../support/budget.ts';
import { isInstalled } from '../../support/servers/installed.ts';
import { startNats } from '../../support/servers/nats.ts';
import { startRedis } from '../../support/servers/redis.ts';
import { bundledForTests } from '../../e2e/process/bundle.ts';
import { availableDialects, startDatabase } from '../../services/transaction/databases.ts';
import { Operator } from './operator.ts';
import { quiet, exerciseStreamCommands, type StreamCliFixture } from './stream-command-cases.ts';

async function redis(): Promise<StreamCliFixture> {
  const server = await startRedis();
  onTestFinished(() => server.stop());
  const url = `redis://127.0.0.1:${server.port}`;
  return [await connectRedisStreams({ url, prefix: 'shop:', ...quiet }), `--store ${url}?prefix=shop:`];
}

async function nats(): Promise<StreamCliFixture> {
  const server = await startNats();
  onTestFinished(() => server.stop());
  const host = `127.0.0.1:${server.port}`;
  return [await connectNatsStreams({ servers: host, prefix: 'shop', ...quiet }), `--store nats://${host}?prefix=shop`];
}

async function sql(dialect: (typeof availableDialects)[number]): Promise<StreamCliFixture> {
  const host = await startDatabase(dialect);
  onTestFinished(() => host.stop());
  const streams = sqlStreams({ database: host.open(), prefix: 'shop', pollMs: 20, ...quiet });
  return [streams, `--database ${host.address} --prefix shop`];
}

const fixtures: (readonly [string, () => Promise<StreamCliFixture>])[] = [
  ...availableDialects
    .filter((dialect) => isThorough || dialect !== 'mysql')
    .map((dialect) => [dialect, () => sql(dialect)] as const),
  ...(isInstalled('redis') ? [['Redis', redis] as const] : []),
  ...(isInstalled('nats') ? [['NATS', nats] as const] : []),
];

it.each(fixtures)('quorate stream inspects and controls streams on %s without creating any', async (_, open) => {
  await exerciseStreamCommands(await open());
});

describe('quorate cluster start --group streams', { timeout: 120_000 }, () => {
  const program = bundledForTests(['src/tools/cli/main.ts']);

  it('runs a member that serves status and metrics', async () => {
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
