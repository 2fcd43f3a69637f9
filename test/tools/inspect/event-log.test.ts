import { expect, it } from 'vitest';
import { VirtualClock } from '../../../src/entries/testing.ts';
import { EventStreams, MAX_STREAMS } from '../../../src/tools/inspect/event-streams.ts';
import { EventLog, MAX_RETAINED_EVENTS, readEvents, SHARED_EVENTS } from '../../../src/tools/inspect/events.ts';

const EVENT = { name: 'changed', message: 'it changed' };
const LAST = MAX_RETAINED_EVENTS + 37;

function fullLog(): EventLog {
  const log = new EventLog(new VirtualClock());
  for (let i = 0; i < LAST; i++) log.add('part', EVENT);
  return log;
}

it('a reader gets only the events that it missed, even after old ones were dropped', () => {
  const log = fullLog();
  expect(log.after(LAST - 3).map(({ id }) => id)).toEqual([LAST - 2, LAST - 1, LAST]);
  expect(log.after(LAST)).toEqual([]);
});

it('`readEvents` keeps only the newest SHARED_EVENTS events of another member', () => {
  const shown = readEvents('b', fullLog().after(0));
  expect(shown).toHaveLength(SHARED_EVENTS);
  expect(shown.at(-1)).toMatchObject({ member: 'b', id: LAST });
});

it('aborting one event stream does not affect the other open streams', async () => {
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

it('skips malformed events from another member, and accepts a missing event list', () => {
  const [good] = fullLog().after(0);
  const wrong = [{ id: '1' }, { at: 'lately' }, { message: 7 }].map((field) => ({ ...good, ...field }));
  expect(readEvents('b', [null, ...wrong, good])).toEqual([{ ...good, member: 'b' }]);
  expect(readEvents('b', undefined)).toEqual([]);
});

it('truncates an event message to 500 characters', () => {
  const log = new EventLog(new VirtualClock());
  log.add('part', { ...EVENT, message: 'x'.repeat(501) });
  expect(log.after(0)[0]!.message).toHaveLength(500);
});

it('a stream opened with an aborted signal sends the retained events and ends', async () => {
  const body = new EventStreams(fullLog(), new VirtualClock()).open(0, AbortSignal.abort());
  expect((await new Response(body).text()).match(/^id: /gm)).toHaveLength(MAX_RETAINED_EVENTS);
});

it('a cancelled stream frees its slot, and is not written to again', async () => {
  const clock = new VirtualClock();
  const log = new EventLog(clock);
  const streams = new EventStreams(log, clock);
  for (let i = 0; i < MAX_STREAMS; i++) await streams.open(0, new AbortController().signal).cancel();
  expect(streams.isFull).toBe(false);
  expect(() => log.add('part', EVENT)).not.toThrow();
  expect(() => clock.advance(15_000)).not.toThrow();
});
