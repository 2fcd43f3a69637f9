import { expect, it, onTestFinished } from 'vitest';
import { openRequests, type RequestContext, type RequestsOptions } from '../../../src/entries/host.ts';
import { VirtualClock } from '../../../src/entries/testing.ts';
import { MemoryNetwork } from '../../../src/entries/transport/memory.ts';

const PEERS = ['a', 'b', 'c'];

/** Creates a hub and three peers that share the same run id and never reply. */
async function star(options: RequestsOptions = {}) {
  const clock = new VirtualClock();
  const network = new MemoryNetwork({ latencyMs: 1, clock });
  const served: RequestContext[] = [];
  const handler = (_: unknown, context: RequestContext) => new Promise(() => served.push(context));
  const open = (id: string) => {
    const requests = openRequests(network.transport(id).channel('c'), {
      clock,
      handler,
      random: () => 0.3,
      ...options,
    });
    onTestFinished(() => requests.close());
    return requests;
  };
  const nodes = Object.fromEntries(['hub', ...PEERS].map((id) => [id, open(id)]));
  const failures: string[] = [];
  const ask = (from: string, to: string, timeoutMs = 1000): void => {
    nodes[from]!.request(to, null, { timeoutMs }).catch(({ code }) => failures.push(`${from}>${to} ${code}`));
  };
  const aborted = () => served.filter(({ signal }) => signal.aborted).map(({ from }) => from);
  await clock.run(0);
  return { clock, network, hub: nodes['hub']!, ask, failures, aborted };
}

it('a lost connection fails all requests to that peer, and no others', async () => {
  const { clock, network, ask, failures } = await star();
  for (const peer of [...PEERS, ...PEERS]) ask('hub', peer);
  network.disconnect('hub', 'b');
  await clock.run(5);
  expect(failures).toEqual(['hub>b connection-lost', 'hub>b connection-lost']);
});

it('a lost connection aborts all handlers for that peer, and no others', async () => {
  const { clock, network, ask, aborted } = await star();
  for (const peer of [...PEERS, ...PEERS]) ask(peer, 'hub');
  await clock.run(5);
  network.disconnect('hub', 'b');
  await clock.run(5);
  expect(aborted()).toEqual(['b', 'b']);
});

it('a closing server notifies each peer that has a pending request', async () => {
  const { clock, hub, ask, failures } = await star();
  for (const peer of PEERS) ask(peer, 'hub', peer === 'b' ? 3 : 1000);
  await clock.run(5);
  await hub.close();
  await clock.run(5);
  expect(failures.toSorted()).toEqual(['a>hub connection-lost', 'b>hub timeout', 'c>hub connection-lost']);
});

it('maxServing counts the handlers of all peers, including cancelled handlers still running', async () => {
  const { clock, hub, ask } = await star({ maxServing: 5 });
  for (const peer of [...PEERS, ...PEERS]) {
    ask(peer, 'hub', 3);
    await clock.run(5);
  }
  expect(hub.status()).toMatchObject({ serving: 5, overloaded: 1 });
});
