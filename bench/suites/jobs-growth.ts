import { postgresUrl, startPostgres } from '../../test/support/servers/postgres.ts';
import { startRedis } from '../../test/support/servers/redis.ts';
import { Child } from '../child.ts';
import type { MeasuredCase, Suite, Unit } from '../harness.ts';
import type { Question } from '../jobs/backlog.ts';

/* The cost of a claim with a thousand waiting jobs, and with a million (or `$JOBS`). Measured once, without fsync. */

const JOBS = Number(process.env['JOBS'] ?? 1_000_000);
const ENGINES = ['embedded', 'PostgreSQL', 'Redis'] as const;

const program = new URL('../jobs/backlog.ts', import.meta.url);
const constant = (name: string, unit: Unit, value: number): MeasuredCase => ({ name, unit, measure: () => value });

const suite: Suite = async () => {
  if (!(JOBS >= 2000)) throw new Error('JOBS must be a number of at least 2000');
  const [redis, postgres] = await Promise.all([startRedis(), startPostgres()]);
  const urls = { embedded: '', PostgreSQL: postgresUrl(postgres.port), Redis: `redis://127.0.0.1:${redis.port}` };
  const subjects = ENGINES.map((engine) => {
    const child = new Child<Question, number>(program, ['--max-old-space-size=4096']);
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
};

export default suite;
