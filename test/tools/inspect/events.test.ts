import { expect, it } from 'vitest';
import { inspect, type Inspection, type Part, type PartEvent } from '../../../src/entries/inspect.ts';
import { MAX_QUEUED, MAX_STREAMS } from '../../../src/tools/inspect/event-streams.ts';
import { MAX_RETAINED_EVENTS } from '../../../src/tools/inspect/events.ts';
import { VirtualTime } from '../../support/virtual-time.ts';
import { ask } from './ask.ts';

/** Creates a part that emits events on demand. */
function emittingPart(): { readonly part: Part; tell(name: string): void } {
  const listeners = new Set<(event: PartEvent) => void>();
  return {
    part: {
      status: () => ({}),
      events: (listener) => {
        listeners.add(listener);
        return () => listeners.delete(listener);
      },
    },
    tell(name) {
      for (const listener of listeners) listener({ name, message: `it was ${name}` });
    },
  };
}

/** Opens the inspection's server-sent event stream. */
async function follow(inspection: Inspection, headers = {}): Promise<ReadableStreamDefaultReader<string>> {
  const accept = 'text/event-stream';
  const response = await inspection(new Request('http://localhost/events', { headers: { accept, ...headers } }));
  expect([response.status, response.headers.get('content-type')]).toEqual([200, accept]);
  return response.body!.pipeThrough(new TextDecoderStream()).getReader();
}

it('the event stream replays missed events and then sends new events', async () => {
  const { part, tell } = emittingPart();
  const { clock } = new VirtualTime();
  const inspection = inspect({ part }, { token: false, clock });
  for (const name of ['one', 'two']) tell(name);
  const reader = await follow(inspection, { 'last-event-id': '1' });
  expect((await reader.read()).value).toBe(':\n\n');
  expect((await reader.read()).value).toBe(
    'id: 2\ndata: {"id":2,"at":"2023-11-14T22:13:20.000Z","part":"part","name":"two","message":"it was two"}\n\n',
  );
  tell('three');
  expect((await reader.read()).value).toContain('id: 3\n');
  await inspection.close();
  expect(await reader.read()).toEqual({ done: true, value: undefined });
});

it('returns all retained events when Last-Event-ID is from before a restart', async () => {
  const { part, tell } = emittingPart();
  const inspection = inspect({ part }, { token: false });
  tell('one');
  expect((await ask(inspection, '/events', { headers: { 'last-event-id': '900' } })).json).toMatchObject([{ id: 1 }]);
});

it('the event stream sends a keep-alive comment after 15 seconds', async () => {
  const { clock } = new VirtualTime();
  const reader = await follow(inspect({ part: emittingPart().part }, { token: false, clock }));
  await reader.read();
  await clock.run(15_000);
  expect((await reader.read()).value).toBe(':\n\n');
});

it('keeps sending keep-alive comments while there are no events', async () => {
  const { clock } = new VirtualTime();
  const inspection = inspect({ part: emittingPart().part }, { token: false, clock });
  const reader = await follow(inspection);
  await clock.run(10 * 15_000);
  await inspection.close();
  let text = '';
  for (let next = await reader.read(); !next.done; next = await reader.read()) text += next.value;
  expect(text).toBe(':\n\n'.repeat(1 + 10));
});

it('retains only the latest MAX_RETAINED_EVENTS events', async () => {
  const { part, tell } = emittingPart();
  const inspection = inspect({ part }, { token: false });
  for (let i = 0; i <= MAX_RETAINED_EVENTS; i++) tell('one');
  const events = (await ask(inspection, '/events')).json;
  expect([events.length, events[0].id]).toEqual([MAX_RETAINED_EVENTS, 2]);
});

it('the event stream disconnects a slow reader instead of skipping events', async () => {
  const { part, tell } = emittingPart();
  const inspection = inspect({ part }, { token: false });
  const slow = await follow(inspection);
  for (let i = 0; i < 2 * MAX_QUEUED; i++) tell('one');
  let text = '';
  for (let next = await slow.read(); !next.done; next = await slow.read()) text += next.value;
  const ids = Array.from(text.matchAll(/^id: (\d+)$/gm), ([, id]) => Number(id));
  expect(ids.length).toBeLessThanOrEqual(MAX_QUEUED + 1);
  expect(ids).toEqual(ids.map((_, i) => i + 1));
});

it('limits open streams to MAX_STREAMS, and frees a slot when a reader disconnects', async () => {
  const inspection = inspect({ part: emittingPart().part }, { token: false });
  const gone = new AbortController();
  const headers = { accept: 'text/event-stream' };
  const open = (signal?: AbortSignal): Promise<Response> =>
    inspection(new Request('http://localhost/events', { headers, ...(signal && { signal }) }));
  await open(gone.signal);
  for (let i = 1; i < MAX_STREAMS; i++) await open();
  expect((await open()).status).toBe(503);
  gone.abort();
  expect((await open()).status).toBe(200);
  expect((await open()).status).toBe(503);
});

it("unsubscribes from a part's events when the inspection is closed", async () => {
  const { part, tell } = emittingPart();
  const inspection = inspect({ part }, { token: false });
  await inspection.close();
  await inspection.close();
  tell('one');
  expect((await ask(inspection, '/events')).json).toEqual([]);
});

it('does not subscribe to a part that opens after the inspection was closed', async () => {
  let followed = 0;
  const late = Promise.resolve({ status: () => null, events: () => (followed++, () => {}) });
  await inspect({ late }).close();
  await late;
  expect(followed).toBe(0);
});
