import { expect, it } from 'vitest';
import { ZabNode } from '../../../../src/entries/zab.ts';
import { StateService } from '../../../../src/replication/state/service.ts';
import { nextMove } from '../../../../src/replication/state/stateful-set/decisions.ts';
import { withinDomain } from '../../../../src/replication/state/stateful-set/set.ts';
import { Handshake } from '../../../../src/transport/stream/handshake.ts';
import { openTcpTransportInDomain } from '../../../../src/transport/tcp.ts';
import { LONG_WAIT_MS, startPods, type ControllerOptions } from './controller.ts';

const set = { name: 'app', domain: 'new', port: 1, initialMemberCount: 3, removeAfterMs: 5000 };

it.each<[string, ControllerOptions]>([
  ['Raft', {}],
  ['Zab', { open: (options) => ZabNode.open(options) }],
])('a cloned %s cluster dials, advertises and stores only addresses in its own domain', async (_, options) => {
  const clone = (await startPods(3, options)).clone();
  await clone.scale(3);
  const own = Object.fromEntries([0, 1, 2].map((at) => [`app-${at}`, `app-${at}.app.staging.test:4100`]));
  const { node, transport } = clone.pods.get(1)!;
  expect(new StateService({ log: node, transport } as never).answer('members', true, {} as never)).toEqual(own);
  await clone.run(LONG_WAIT_MS);
  expect([await clone.lostWrites(), clone.errors, node.status().addresses]).toEqual([[], [], own]);
});

it.each([
  ['app-1.new:1', 'outside:1'],
  ['app-1.old:1', null],
])(
  '`withinDomain` keeps a non-pod address only if all pods are in its domain (pod address: %s, result: %s)',
  (address, expected) => {
    const stored = [
      { id: 'app-0', address: 'app-0.new:1' },
      { id: 'app-1', address },
      { id: 'x', address: 'outside:1' },
    ];
    expect(withinDomain(set, stored).map((member) => member.address)).toEqual(['app-0.new:1', 'app-1.new:1', expected]);
  },
);

it.each([
  [{}, null],
  [{ 'app-1': 'old' }, { type: 'voter', id: 'app-1' }],
  [{ 'app-2': 'old' }, { type: 'learner', id: 'app-2' }],
  [{ 'app-1': 'old', x: 'outside:1' }, null],
])('given the stored pod addresses %j, `nextMove` returns the address update %j', (others, step) => {
  expect(nextMove(set, { addresses: { 'app-0': 'app-0.new:1', ...others }, members: ['app-0', 'app-1'] })).toEqual(
    step,
  );
});

it.each([
  ['app.shop.svc', 'app.shop.svc', 'accepted'],
  ['app.shop.svc', 'app.shop.svc.cluster.local', 'accepted'],
  ['app.shop.svc', undefined, 'accepted'],
  ['app.shop.svc', 'app.staging.svc', 'refused'],
  ['app.shop', 'app.shop-staging', 'refused'],
])('a connection between the domains %s and %s is %s', (one, other, type) => {
  const self = { cluster: 'shop', incarnation: '1', maxFrameBytes: 1000, prover: null };
  for (const [from, to] of [
    [one, other],
    [other, one],
  ]) {
    const hello = new Handshake({ ...self, id: 'a', domain: from }, 'b', () => null).start('b');
    expect(new Handshake({ ...self, id: 'b', domain: to }, null, () => null).receive(hello)).toMatchObject({ type });
  }
});

it('a TCP transport rejects a peer from another domain, naming both domains', async () => {
  const problems: string[] = [];
  const common = { cluster: 'shop', onConnectionProblem: ({ message }: Error) => problems.push(message) };
  await using a = await openTcpTransportInDomain('prod', {
    ...common,
    id: 'a',
    listen: { host: '127.0.0.1', port: 0 },
  });
  await using b = await openTcpTransportInDomain('staging', { ...common, id: 'b', listen: null });
  b.setAddress('a', a.address);
  await expect.poll(() => problems.join()).toMatch(/"staging".*"prod"/);
});
