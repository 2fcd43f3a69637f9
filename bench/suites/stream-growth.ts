import { postgresUrl, startPostgres } from '../../test/support/servers/postgres.ts';
import { Child } from '../child.ts';
import { Scratch } from '../cluster/scratch.ts';
import type { MeasuredCase, Suite } from '../harness.ts';
import { freePorts } from '../ports.ts';
import type { Answer, Question } from '../stream/large.ts';
import { statementCases } from '../stream/statements.ts';

/* Measured once: a member with 1 GB (or `$GB`) of records, and the statements of consumer groups on PostgreSQL. */

const GB = Number(process.env['GB'] ?? 1);

const program = new URL('../stream/large.ts', import.meta.url);

async function largeCases(): Promise<MeasuredCase[]> {
  const scratch = new Scratch('stream');
  const ask = async (appendBytes: number, port: number): Promise<Answer> => {
    const child = new Child<Question, Answer>(program);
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

const suite: Suite = async () => {
  if (!(GB > 0)) throw new Error('GB must be a number above 0');
  const large = await largeCases();
  const server = await startPostgres();
  return [...large, ...(await statementCases(postgresUrl(server.port)).finally(() => server.stop()))];
};

export default suite;
