import { channel } from 'node:diagnostics_channel';
import { expect, it } from 'vitest';
import { QuorateError } from '../../../src/entries/core.ts';
import { Traces } from './real-opentelemetry.ts';

type Run = () => Promise<unknown>;
const noop: Run = () => Promise.resolve();

/**
 * Publishes an operation on its diagnostics channel as the library does, and returns the message with the fields that
 * subscribers added.
 */
async function traced(name: string, fields: object, run = noop): Promise<object> {
  const work: { around?: (run: Run) => Promise<unknown> } = { ...fields };
  channel(`tracing:quorate:${name}:start`).publish(work);
  await (work.around?.(run) ?? run());
  return { ...work, around: undefined };
}

it.each([
  [['request', 'serve'], { channel: 'x' }, 'caller > request x > serve x'],
  [['outbox', 'relay', 'inbox'], { name: 'x' }, 'caller > create x > send x > process x'],
  [['job-add', 'job-run'], { queue: 'x', ids: ['1'] }, 'caller > send x > process x'],
])(
  'propagates a trace through the channels %j, regardless of the span active at each step',
  async (steps, fields, path) => {
    const traces = new Traces();
    let work: object = fields;
    for (const step of steps)
      work = await traces.within(step === steps[0] ? 'caller' : 'other', () => traced(step, work));
    expect(traces.paths(path.split(' > ').at(-1)!)).toEqual([path]);
  },
);

it.each([
  ['call', { name: 'x' }, 'caller > x > inner'],
  ['inbox', { name: 'x' }, 'caller > process x > inner'],
  ['relay', { name: 'x' }, 'send x > inner'],
  ['request', { channel: 'rpc' }, 'caller > inner'],
  ['serve', { channel: 'rpc' }, 'caller > inner'],
  ['serve', { channel: 'x' }, 'inner'],
  ['propose', {}, 'inner'],
  ['batch', {}, 'inner'],
])('a span started inside channel %s (fields %j, no trace context) has the ancestry %s', async (name, fields, path) => {
  const traces = new Traces();
  await traces.within('caller', () => traced(name, fields, () => traces.within('inner', noop)));
  expect(traces.paths('inner')).toEqual([path]);
});

it('creates no spans for background requests and proposals, or after tracing is stopped', async () => {
  const traces = new Traces();
  for (const name of ['request', 'serve', 'propose']) await traced(name, { channel: 'x' });
  traces.end();
  for (const name of ['call', 'inbox', 'job-run']) await traced(name, { name: 'x' });
  expect(traces.spans).toEqual([]);
});

it('the span of a failed call has the code of the error, but not its message', async () => {
  const traces = new Traces();
  const error = new QuorateError('conflict', 'private');
  await expect(traced('call', { name: 'x' }, () => Promise.reject(error))).rejects.toBe(error);
  expect(traces.spans.map(({ status, events, attributes }) => [status, events, attributes['error.type']])).toEqual([
    [{ code: 2 }, [], 'conflict'],
  ]);
});

it('creates no span for a request that starts after its parent span has ended', async () => {
  const traces = new Traces();
  let fire = (): void => {};
  const fired = new Promise<void>((resolve) => (fire = resolve));
  const [late] = await traces.within('caller', async () => [fired.then(() => traced('request', { channel: 'x' }))]);
  fire();
  await late;
  expect(traces.spans.map(({ name }) => name)).toEqual(['caller']);
});

it('the span of a batch records its message count', async () => {
  const traces = new Traces();
  await traced('stream-append', { stream: 'x', ids: ['1', '2', '3'] });
  expect(traces.spans[0]!.attributes).toMatchObject({ 'messaging.batch.message_count': 3 });
});
