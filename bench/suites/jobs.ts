import { join } from 'node:path';
import type { OpenJobsOptions } from 'quorate/jobs/node';
import { postgresUrl, startPostgres } from '../../test/engines/postgres.js';
import { startRedis } from '../../test/engines/redis.js';
import { Child } from '../child.js';
import { Scratch } from '../cluster/scratch.js';
import type { MeasuredCase, Suite, Unit } from '../harness.js';
import type { Question } from '../jobs/backlog.js';
import { CLUSTER } from '../jobs/contenders.js';
import { statementsPerKeyedJob } from '../jobs/statements.js';
import type { Figures, Trial } from '../jobs/trial.js';
import { peer } from '../peers.js';
import { freePorts } from '../ports.js';
import { Trials } from '../trials.js';

/*
 * Jobs of 128 bytes with empty handlers, 64 at a time. The peers on PostgreSQL hold 500 jobs, so ours runs with as many
 * too. Each write waits for the disk. Each contender adds and works in one process, which is a client of Redis, of
 * PostgreSQL, or of three members or one. Then, once and without the disk: the statements for a job with a key, and
 * what a claim costs with a thousand waiting jobs, and with a million (or JOBS).
 */

const JOBS = Number(process.env['JOBS'] ?? 1_000_000);
const ENGINES = ['embedded', 'PostgreSQL', 'Redis'] as const;
const PEERS = [
  ['embedded', ['bullmq']],
  ['embedded, one member', ['bullmq']],
  ['PostgreSQL', ['pg-boss', 'graphile-worker']],
  ['PostgreSQL, 500 in hand', ['pg-boss', 'graphile-worker']],
  ['Redis', ['bullmq']],
] as const;
const FIGURES: readonly (readonly [keyof Figures, string, Unit])[] = [
  ['adds', 'add', 'ops/s'],
  ['bulkAdds', 'add, 1,000 in a call', 'ops/s'],
  ['done', 'work', 'ops/s'],
  ['addToDone', 'from add to done', 'ops/s'],
  ['idleMs', 'from add to an idle handler', 'ms'],
];

const programOf = (name: string): URL => new URL(`../jobs/${name}.ts`, import.meta.url);
const constant = (name: string, unit: Unit, value: number): MeasuredCase => ({ name, unit, measure: () => value });

async function backlogCases(): Promise<MeasuredCase[]> {
  const [redis, postgres] = await Promise.all([startRedis(), startPostgres()]);
  const urls = { embedded: '', PostgreSQL: postgresUrl(postgres.port), Redis: `redis://127.0.0.1:${redis.port}` };
  const subjects = ENGINES.map((engine) => {
    const child = new Child<Question, number>(programOf('backlog'), ['--max-old-space-size=4096']);
    return { engine, child, ask: (more?: { fillTo: number }) => child.ask({ engine, url: urls[engine], ...more }) };
  });
  const cases: MeasuredCase[] = [];
  try {
    for (const fillTo of [1000, JOBS]) {
      const [bytes] = await Promise.all(subjects.map(({ ask }) => ask({ fillTo })));
      if (fillTo === JOBS) cases.push(constant('embedded: heap of a job besides its input', 'bytes', bytes!));
      for (const { engine, ask } of subjects)
        cases.push(constant(`${engine}: claim 64 of ${fillTo.toLocaleString('en')} jobs`, 'ms', await ask()));
    }
    return cases;
  } finally {
    for (const { child } of subjects) child.close();
    await Promise.all([redis.stop(), postgres.stop()]);
  }
}

async function startServers() {
  const scratch = new Scratch('jobs');
  const redis = await startRedis('appendonly yes', 'appendfsync always', `dir ${scratch.directory}`);
  scratch.watch(redis.process);
  const postgres = await startPostgres(true);
  scratch.watch(postgres.process);
  const children: Child<OpenJobsOptions, void>[] = [];
  const startMembers = async (...ids: string[]): Promise<string> => {
    const ports = await freePorts(ids.length);
    const members = Object.fromEntries(ids.map((id, at) => [id, `127.0.0.1:${ports[at]}`]));
    const started = ids.map((id) => {
      const child = new Child<OpenJobsOptions, void>(programOf('member'));
      children.push(child);
      return child.ask({ id, cluster: CLUSTER, members, directory: join(scratch.directory, id) });
    });
    await Promise.all(started);
    return JSON.stringify(members);
  };
  return {
    urls: {
      embedded: await startMembers('n0', 'n1', 'n2'),
      'embedded, one member': await startMembers('alone'),
      'PostgreSQL, 500 in hand': postgresUrl(postgres.port),
      PostgreSQL: postgresUrl(postgres.port),
      Redis: `redis://127.0.0.1:${redis.port}`,
    },
    stop: async (): Promise<void> => {
      for (const child of children) child.close();
      await Promise.all([redis.stop(), postgres.stop()]);
      await scratch.end();
    },
  };
}

const trials = (name: Trial['name'], url: string) => new Trials<Trial, Figures>(programOf('trial'), { name, url });

const suite: Suite = async () => {
  if (!(JOBS >= 2000)) throw new Error('JOBS must be a number of at least 2000');
  const backlog = await backlogCases();
  const statements = constant(
    'PostgreSQL: statements per keyed job, ten idle workers',
    'ratio',
    await statementsPerKeyedJob(),
  );
  const { urls, stop } = await startServers();
  const peers = {
    bullmq: trials('bullmq', urls.Redis),
    'pg-boss': trials('pg-boss', urls.PostgreSQL),
    'graphile-worker': trials('graphile-worker', urls.PostgreSQL),
  };
  const cases = PEERS.flatMap(([engine, beside]) => {
    const ours = trials(engine, urls[engine]);
    return FIGURES.flatMap(([figure, what, unit]): MeasuredCase[] => {
      const name = `${engine}: ${what}`;
      const others = beside.map((other) => ({
        name,
        unit,
        peer: peer(other),
        ...peers[other].measuring(figure),
      }));
      return [{ name, unit, ...ours.measuring(figure) }, ...others];
    });
  });
  return [...cases, statements, ...backlog.with(-1, { ...backlog.at(-1)!, close: stop })];
};

export default suite;
