import { expect, it } from 'vitest';
import { VirtualClock } from '../../../src/entries/testing.js';
import { EventStreams } from '../../../src/tools/inspect/event-streams.js';
import { EventLog, KEPT_EVENTS, readEvents, SHARED_EVENTS } from '../../../src/tools/inspect/events.js';

const EVENT = { name: 'changed', message: 'it changed' };
const LAST = KEPT_EVENTS + 37;

function fullLog(): EventLog {
  const log = new EventLog(new VirtualClock());
  for (let i = 0; i < LAST; i++) log.add('part', EVENT);
  return log;
}

it('a reader gets only the events that it missed, also after old ones were dropped', () => {
  const log = fullLog();
  expect(log.after(LAST - 3).map(({ id }) => id)).toEqual([LAST - 2, LAST - 1, LAST]);
  expect(log.after(LAST)).toEqual([]);
});

it('the newest events of another member are shown', () => {
  const shown = readEvents('b', fullLog().after(0));
  expect(shown).toHaveLength(SHARED_EVENTS);
  expect(shown.at(-1)).toMatchObject({ member: 'b', id: LAST });
});

it('the other readers still get events when one leaves', async () => {
  const log = fullLog();
  const streams = new EventStreams(log, new VirtualClock());
  const readers = Array.from({ length: 3 }, () => new AbortController());
  const bodies = readers.map(({ signal }) => streams.open(LAST - 1, signal));
  readers[1]!.abort();
  log.add('part', EVENT);
  streams.close();
  const texts = await Promise.all(bodies.map((body) => new Response(body).text()));
  expect(texts.map((text) => text.match(/^id: /gm)?.length)).toEqual([2, 1, 2]);
});
