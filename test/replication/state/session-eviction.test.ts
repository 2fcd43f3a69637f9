import { expect, it } from 'vitest';
import { VirtualClock } from '../../../src/entries/testing.ts';
import { encodeSessionCommand, parseSessionCommand } from '../../../src/host/sessions/session-command.ts';
import type { CommandAnswer } from '../../../src/replication/state/call-result.ts';
import { EVICTS_AFTER_MS } from '../../../src/replication/state/command-requests.ts';
import { SessionEviction } from '../../../src/replication/state/session-eviction.ts';

const FULL = { type: 'refused', reason: 'too-many-sessions' } as CommandAnswer;
const OPEN = encodeSessionCommand({ type: 'open', stampMs: 0, id: 'new' });

/** A leader whose table has been full of the idle sessions 1 and 2 for long enough to evict them. */
async function fullTable() {
  const clock = new VirtualClock();
  const sessions = new Set([1, 2]);
  const closed: number[] = [];
  let last = 2;
  const eviction = new SessionEviction({ sessionNumbers: () => sessions.values() }, clock, async (bytes) => {
    await Promise.resolve();
    const command = parseSessionCommand(bytes)!;
    if (command.type !== 'close') {
      sessions.add(++last);
      return { type: 'opened', session: last } as CommandAnswer;
    }
    closed.push(command.session);
    sessions.delete(command.session);
    return { type: 'done' } as CommandAnswer;
  });
  const open = () => eviction.overcome(OPEN, Promise.resolve(FULL));
  await open();
  await clock.run(EVICTS_AFTER_MS);
  return { clock, eviction, closed, open };
}

it('clients that arrive together evict different sessions', async () => {
  const { closed, open } = await fullTable();
  await Promise.all([open(), open()]);
  expect(closed).toEqual([1, 2]);
});

it('a session that has just been opened is not evicted', async () => {
  const { closed, open } = await fullTable();
  for (let client = 0; client < 3; client++) await open();
  expect(closed).toEqual([1, 2]);
});

it('a member that leads again first observes which sessions are in use', async () => {
  const { clock, eviction, closed, open } = await fullTable();
  eviction.leaderChanged();
  await open();
  expect(closed).toEqual([]);
  await clock.run(EVICTS_AFTER_MS);
  await open();
  expect(closed).toEqual([1]);
});
