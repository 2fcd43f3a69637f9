import { expect, it } from 'vitest';
import type { Query } from '../../../../src/entries/transaction.ts';
import {
  CLOSING_MS,
  PIN_MS,
  PinnedConnections,
  COOLDOWN_MS,
} from '../../../../src/services/transaction/xa/pinned-connections.ts';
import { scriptedDatabase } from '../scripted-database.ts';

function start() {
  const server = scriptedDatabase('mysql');
  const kept = PinnedConnections.of(server.database);
  const send = (text: string) => async (query: Query) => void (await query(text));
  const bounds = { begin: send('begin'), end: send('end'), undo: send('undo'), restore: send('restore') };
  return { ...server, kept, prepare: (key: string, limit = 1) => kept.prepare(key, bounds, limit, async () => key) };
}

it('a pinned connection has its settings restored before it is reused', async () => {
  const { kept, prepare, clock, sent, discarded } = start();
  await prepare('a');
  await kept.end('a', async () => true);
  await clock.run(1);
  expect([sent.at(-1), discarded]).toEqual(['restore', [false]]);
});

it.each([
  ['was not pinned', 0],
  ['failed to commit or roll back', 1],
])('ending a branch waits CLOSING_MS after closing a connection that %s', async (_, limit) => {
  const { kept, prepare, clock, discarded } = start();
  await prepare('a', limit);
  const began = clock.now();
  const ended = kept.end('a', () => Promise.reject(new Error('no'))).then((isEnded) => [isEnded, clock.now() - began]);
  await clock.run(CLOSING_MS + 1);
  expect([await ended, discarded]).toEqual([[false, CLOSING_MS], [true]]);
});

it('connection pinning resumes after COOLDOWN_MS, and continues while decisions arrive in time', async () => {
  const { kept, prepare, clock } = start();
  await prepare('slow');
  await clock.run(COOLDOWN_MS);
  for (const key of ['a', 'b', 'c']) {
    await clock.run(PIN_MS + 1);
    await prepare(key);
    const ended = kept.end(key, async () => true);
    await clock.run(CLOSING_MS);
    expect(await ended).toBe(true);
  }
});
