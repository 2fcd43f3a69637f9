import { expect, it, vi } from 'vitest';
import { Database } from '../../../src/entries/sql.ts';

/** A database that logs when each statement starts and ends, and when its connection is released. */
function setUp(dialect: Database['dialect'] = 'postgres') {
  const log: string[] = [];
  async function query(text: string, values: unknown[]) {
    log.push([text, ...values].join(' '));
    await new Promise((resolve) => setImmediate(resolve));
    log.push(`end ${text}`);
    if (text === 'bad') throw new Error('refused');
    return [];
  }
  const release = vi.fn(() => log.push('release'));
  return { log, database: new Database({ dialect, connect: () => ({ query, release }) }) };
}

it('concurrent statements of `connection` reach the driver one after another', async () => {
  const { log, database } = setUp();
  await database.connection((query) => Promise.all([query('a'), query('b')]));
  expect(log).toEqual(['a', 'end a', 'b', 'end b', 'release']);
});

it('`connection` keeps its connection for the statements queued behind a failure', async () => {
  const { log, database } = setUp();
  await expect(database.connection((query) => Promise.all([query('bad'), query('b')]))).rejects.toThrow('refused');
  expect(log).toEqual(['bad', 'end bad', 'b', 'end b', 'release']);
});

it('a queued statement keeps the values that it was called with', async () => {
  const [{ log, database }, values] = [setUp(), [1]];
  await database.connection((query) => Promise.all([query('a'), query('b', values), values.fill(2)]));
  expect(log).toContain('b 1');
});

it('a statement waits for the whole queue, even if it is added after the first has ended', async () => {
  const { log, database } = setUp();
  await database.connection((query) => Promise.all([query('a').then(() => query('c')), query('b')]));
  expect(log).toEqual(['a', 'end a', 'b', 'end b', 'c', 'end c', 'release']);
});

it('`connection` keeps its connection for the whole queue if a statement fails after the callback', async () => {
  const { log, database } = setUp();
  await database.connection(async (query) => void Promise.allSettled([query('bad'), query('b')]));
  expect(log).toEqual(['bad', 'end bad', 'b', 'end b', 'release']);
});

it.each([
  ['postgres', 'closes a discarded connection without waiting for its statement', ['a', 'release']],
  ['sqlite', 'waits for the statement of a discarded connection, which stays open', ['a', 'end a', 'release']],
] as const)('on %s, `connection` %s', async (dialect, _, expected) => {
  const { log, database } = setUp(dialect);
  await database.connection(async (query, discard) => {
    void query('a');
    discard();
  });
  expect(log).toEqual(expected);
});
