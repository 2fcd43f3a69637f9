import { join } from 'node:path';
import type { OpenStreamsOptions } from 'quorate/stream/node';
import { startNatsWith, type NatsServer } from '../../test/engines/nats.js';
import { until } from '../../test/engines/until.js';
import { postgresUrl, startPostgres } from '../../test/engines/postgres.js';
import { startRedis } from '../../test/engines/redis.js';
import { Child } from '../child.js';
import { Scratch } from '../cluster/scratch.js';
import type { MeasuredCase, Suite } from '../harness.js';
import { peer } from '../peers.js';
import { freePorts } from '../ports.js';
import { CLUSTER } from '../stream/contenders.js';
import type { Answer, Question } from '../stream/large.js';
import { statementCases } from '../stream/statements.js';
import type { Figures, Trial } from '../stream/trial.js';
import { Trials } from '../trials.js';

/*
 * Records of 128 bytes, from 64 callers in one process, which then reads them. It is a client of three members, of three NATS servers, of
 * Redis or of PostgreSQL. Each write waits for the disk, except on NATS, which cannot. Then, once: a member with 1 GB (or GB) of records.
 */

const GB = Number(process.env['GB'] ?? 1);
const PEERS = {
  embedded: '@nats-io/jetstream',
  JetStream: '@nats-io/jetstream',
  Redis: 'ioredis',
  PostgreSQL: 'postgres',
} as const;
const FIGURES = { appends: 'append', reads: 'catch up' } as const;

const programOf = (name: string): URL => new URL(`../stream/${name}.ts`, import.meta.url);

async function largeCases(): Promise<MeasuredCase[]> {
  const scratch = new Scratch('stream');
  const ask = async (appendBytes: number, port: number): Promise<Answer> => {
    const child = new Child<Question, Answer>(programOf('large'));
    const options = { id: 'a', members: { a: `127.0.0.1:${port}` }, directory: scratch.directory };
    return child.ask({ options, appendBytes }).finally(() => child.close());
  };
  try {
    const [port] = await freePorts(1);
    const [{ peakBytes }, { startMs }] = [await ask(GB * 1e9, port!), await ask(0, port!)];
    return [
      { name: `embedded: most memory with ${GB} GB`, unit: 'bytes', measure: () => peakBytes },
      { name: `embedded: start with ${GB} GB`, unit: 'ms', measure: () => startMs },
    ];
  } finally {
    await scratch.end();
  }
}

/** The cluster of the tests has its routes through this process, which would slow it down. */
async function startNatsCluster(): Promise<NatsServer[]> {
  const ports = await freePorts(3);
  const routes = ports.map((port) => `"nats://127.0.0.1:${port}"`).join();
  const configOf = (port: number): string =>
    `server_name: "${port}"\ncluster { name: bench, listen: 127.0.0.1:${port}, routes: [${routes}] }`;
  const servers = await Promise.all(ports.map((port) => startNatsWith(configOf(port), { page: 'varz' })));
  for (const server of servers)
    await until(async () => (await server.monitor<{ status: string }>('healthz')).status === 'ok');
  return servers;
}

async function startServers() {
  const scratch = new Scratch('stream');
  const redis = await startRedis('appendonly yes', 'appendfsync always', `dir ${scratch.directory}`);
  const [postgres, nats] = [await startPostgres(true), await startNatsCluster()];
  for (const server of [redis, postgres, ...nats]) scratch.watch(server.process);
  const members = Object.fromEntries((await freePorts(3)).map((port, at) => [`n${at}`, `127.0.0.1:${port}`]));
  const children = await Promise.all(
    Object.keys(members).map(async (id) => {
      const child = new Child<OpenStreamsOptions, void>(programOf('member'));
      await child.ask({ id, cluster: CLUSTER, members, directory: join(scratch.directory, id) });
      return child;
    }),
  );
  return {
    urls: {
      embedded: JSON.stringify(members),
      JetStream: nats.map(({ port }) => `127.0.0.1:${port}`).join(),
      Redis: `redis://127.0.0.1:${redis.port}`,
      PostgreSQL: postgresUrl(postgres.port),
    },
    stop: async (): Promise<void> => {
      for (const child of children) child.close();
      await Promise.all([redis, postgres, ...nats].map((server) => server.stop()));
      await scratch.end();
    },
  };
}

const suite: Suite = async () => {
  if (!(GB > 0)) throw new Error('GB must be a number above 0');
  const large = await largeCases();
  const { urls, stop } = await startServers();
  const trials = (name: Trial['name'], url: string) => new Trials<Trial, Figures>(programOf('trial'), { name, url });
  const peers = {
    '@nats-io/jetstream': trials('@nats-io/jetstream', urls.JetStream),
    ioredis: trials('ioredis', urls.Redis),
    postgres: trials('postgres', urls.PostgreSQL),
  };
  const cases = (Object.keys(PEERS) as (keyof typeof PEERS)[]).flatMap((engine) => {
    const ours = trials(engine, urls[engine]);
    return (['appends', 'reads'] as const).flatMap((figure): MeasuredCase[] => {
      const both = { name: `${engine}: ${FIGURES[figure]}`, unit: 'ops/s' } as const;
      return [
        { ...both, ...ours.measuring(figure) },
        { ...both, peer: peer(PEERS[engine]), ...peers[PEERS[engine]].measuring(figure) },
      ];
    });
  });
  return [...cases, ...(await statementCases(urls.PostgreSQL)), large[0]!, { ...large[1]!, close: stop }];
};

export default suite;
