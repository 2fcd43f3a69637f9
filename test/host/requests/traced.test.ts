import { AsyncLocalStorage } from 'node:async_hooks';
import { tracingChannel } from 'node:diagnostics_channel';
import { afterEach, describe, expect, it } from 'vitest';
import {
  openRequests,
  type RequestHandler,
  type Requests,
  type TracedProposal,
  type TracedRequest,
  type TracedService,
} from '../../../src/entries/host.ts';
import { MemoryNetwork } from '../../../src/entries/transport/memory.ts';
import { currentTrace } from '../../../src/host/requests/traced.ts';
import { StoreCluster } from '../../services/coordination/embedded/store-cluster.ts';

const TRACEPARENT = '00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01';
const cleanups: (() => unknown)[] = [];

afterEach(async () => {
  for (const end of cleanups.splice(0)) await end();
});

/** Subscribes to a tracing channel until the test ends, and returns the list of its events. */
function listen<Context extends object>(name: string, onStart?: (context: Context) => void): string[] {
  const events: string[] = [];
  const add = (event: string) => (context: unknown) => void events.push(`${event} ${JSON.stringify(context)}`);
  const subscribers = {
    start: (context: unknown) => {
      onStart?.(context as Context);
      add('start')(context);
    },
    end() {},
    asyncStart() {},
    asyncEnd: add('asyncEnd'),
    error: add('error'),
  };
  const channel = tracingChannel(name);
  channel.subscribe(subscribers);
  cleanups.push(() => channel.unsubscribe(subscribers));
  return events;
}

/** Creates a client for node `b`, which serves requests with `handler`. */
function createClient(handler: RequestHandler): Requests {
  const network = new MemoryNetwork();
  const [a, b] = ['a', 'b'].map((id) => network.transport(id).channel('calls'));
  const served = openRequests(b!, { handler });
  const requests = openRequests(a!);
  cleanups.push(
    () => served.close(),
    () => requests.close(),
  );
  return requests;
}

describe('tracing channels', () => {
  it('traces a request on client and server, and propagates its traceparent', async () => {
    const asked = listen<TracedRequest>('quorate:request', (context) => (context.traceparent = TRACEPARENT));
    const served = listen<TracedService>('quorate:serve');
    expect(await createClient((body) => body).request('b', 1)).toBe(1);
    const request = { channel: 'calls', to: 'b', traceparent: TRACEPARENT };
    expect(asked[0]).toBe(`start ${JSON.stringify(request)}`);
    expect(asked[1]).toBe(`asyncEnd ${JSON.stringify({ ...request, result: 1 })}`);
    expect(served[0]).toBe(`start ${JSON.stringify({ channel: 'calls', from: 'a', traceparent: TRACEPARENT })}`);
  });

  it('publishes `error` for a failed request without changing the rejection', async () => {
    const asked = listen('quorate:request');
    listen('quorate:serve');
    const fail = (): never => {
      throw new TypeError('secret');
    };
    await expect(createClient(fail).request('b', 1)).rejects.toMatchObject({ code: 'internal' });
    expect(asked[1]).toMatch(/^error /);
  });

  it('traces a proposal until it is applied', async () => {
    const cluster = await StoreCluster.start();
    const proposed = listen<TracedProposal>('quorate:propose');
    await cluster.settled(cluster.members.get(cluster.leader!)!.put('a', '1'));
    expect(proposed[0]).toMatch(/^start {"bytes":\d+}$/);
    expect(proposed.at(-1)).toMatch(/^asyncEnd/);
  });
});

it('currentTrace captures the async context for later use while tracing is on', () => {
  const spans = new AsyncLocalStorage<string>();
  listen('quorate:request');
  const resume = spans.run('caller', currentTrace)!;
  expect(spans.run('other', () => resume(() => spans.getStore()))).toBe('caller');
});
