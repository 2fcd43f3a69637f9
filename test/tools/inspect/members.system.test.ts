import { readFileSync } from 'node:fs';
import { expect, it, onTestFinished, vi } from 'vitest';
import {
  inspect,
  type ClusterView,
  type Inspection,
  type MemberView,
  type PartEvent,
} from '../../../src/entries/inspect.ts';
import { defineState, map } from '../../../src/entries/state.ts';
import { MemoryNetwork } from '../../../src/entries/transport/memory.ts';
import { readEvents, SHARED_EVENTS } from '../../../src/tools/inspect/events.ts';
import { logKind } from '../../../src/tools/inspect/kinds/log.ts';
import { toJson } from '../../../src/tools/inspect/to-json.ts';
import { StateCluster } from '../../replication/state/cluster.ts';
import { ask } from './ask.ts';

const state = defineState(
  { values: map<string, number>() },
  { put: ({ values }, key: string, value: number) => void values.set(key, value) },
  {},
);

/** Three members, each with an inspection. */
async function start(): Promise<{
  readonly cluster: StateCluster<typeof state>;
  readonly inspections: ReadonlyMap<string, Inspection>;
}> {
  const cluster = await StateCluster.start(state);
  const inspections = new Map(
    Array.from(cluster.replicas, ([id, member]) => [id, inspect({ member }, { token: false, clock: cluster.clock })]),
  );
  onTestFinished(async () => {
    for (const inspection of inspections.values()) await inspection.close();
  });
  return { cluster, inspections };
}

it("every member's cluster view includes the status reported by each member", async () => {
  const { cluster, inspections } = await start();
  await cluster.clock.run(3000); // wait for the members' initial program announcements
  for (const inspection of inspections.values()) {
    const [view] = (await cluster.settled(ask(inspection, '/cluster'))).json;
    expect(view).toMatchObject({ part: 'member', level: 'well', mayFail: 1, leader: cluster.leader!.transport.id });
    for (const { id, parts } of view.members) {
      const { term, commitIndex, role } = cluster.replicas.get(id)!.status();
      expect(parts.member.status).toMatchObject({ id, term, commitIndex, role });
    }
  }
});

it('/cluster shows the new leader immediately after a failover', async () => {
  const { cluster, inspections } = await start();
  const old = cluster.leader!.transport.id;
  const [other] = [...inspections.keys()].filter((id) => id !== old);
  await inspections.get(old)!.close();
  await cluster.crash(old);
  const seen = cluster.replicas.get(other!)!;
  await cluster.until(() => cluster.leader !== undefined && seen.status().leader === cluster.leader.transport.id);
  const leader = cluster.leader!.transport.id;
  expect(leader).not.toBe(old);
  const [view] = (await cluster.settled(ask(inspections.get(other!)!, '/cluster'))).json;
  expect(view).toMatchObject({ leader, mayFail: 0 });
});

it('reports `awaySince` and emits events when a member goes down and comes back', async () => {
  const { cluster, inspections } = await start();
  const leader = cluster.leader!.transport.id;
  const gone = [...inspections.keys()].find((id) => id !== leader)!;
  const asked = async <Json>(path: string): Promise<Json> =>
    (await cluster.settled(ask(inspections.get(leader)!, path))).json as Json;
  const told = async (): Promise<string[]> =>
    (await asked<PartEvent[]>('/events'))
      .filter(({ name }) => name.startsWith('member-'))
      .map(({ name, message }) => `${name} ${message.split(' ')[0]}`);
  const member = async (): Promise<MemberView> =>
    (await asked<ClusterView[]>('/cluster'))[0]!.members.find(({ id }) => id === gone)!;
  await inspections.get(gone)!.close();
  const crashedAt = cluster.clock.wall();
  await cluster.crash(gone);
  await cluster.clock.run(15_000); // no requests to the page during this time
  expect(await told()).toEqual([`member-away ${gone}`]);
  expect(Math.abs(Date.parse((await member()).awaySince!) - crashedAt)).toBeLessThan(1000);
  await cluster.open(gone, state);
  await cluster.clock.run(5000);
  expect(await told()).toEqual([`member-away ${gone}`, `member-back ${gone}`]);
  expect(await member()).not.toHaveProperty('awaySince');
});

it('reports a membership change, but not the old ones that a restarted member replays', async () => {
  const cluster = await StateCluster.start(state);
  const [restarted, removed] = [...cluster.replicas.keys()].filter((id) => id !== cluster.leader!.transport.id);
  await cluster.crash(restarted!);
  await using inspection = inspect(
    { member: await cluster.open(restarted!, state) },
    { token: false, clock: cluster.clock },
  );
  const changes = async (): Promise<string[]> => {
    await cluster.clock.run(5000);
    const events: PartEvent[] = (await ask(inspection, '/events')).json;
    return events.filter(({ name }) => name === 'members-changed').map(({ message }) => message);
  };
  expect(await changes()).toEqual([]);
  await cluster.settled(cluster.leader!.node.changeMembers({ type: 'remove', member: removed! }));
  expect(await changes()).toEqual([`the members have changed to ${cluster.leader!.status().members.join(', ')}`]);
});

it('reports the package version of each member', async () => {
  const { cluster, inspections } = await start();
  const { version } = JSON.parse(readFileSync('package.json', 'utf8')) as { readonly version: string };
  const [view] = (await cluster.settled(ask(inspections.get('a')!, '/cluster'))).json as ClusterView[];
  expect(
    view!.members.map((member) => member.version),
    'see src/core/version.ts',
  ).toEqual([version, version, version]);
});

it('requires `force` to remove a member that is needed for the majority', async () => {
  const cluster = await StateCluster.start(state);
  const member = cluster.leader!;
  const command = logKind.extend(member, cluster.clock)!.commands!['remove-member']!;
  const [dead, id] = [...cluster.replicas.keys()].filter((other) => other !== member.transport.id);
  await cluster.crash(dead!);
  const remove = (more: object): Promise<unknown> =>
    cluster.rejection(Promise.resolve(command.run({ id, ...more }, new AbortController().signal)));
  for (const more of [{}, { force: false }]) expect(await remove(more)).toMatchObject({ code: 'no-live-majority' });
  expect(await remove({ force: true })).toMatchObject({ outcome: 'unknown' });
  expect(member.status().members).not.toContain(id);
});

it('/members/<id> proxies a request to that member, which checks authorization itself', async () => {
  const { cluster, inspections } = await start();
  const { json } = await cluster.settled(ask(inspections.get('a')!, '/members/c/status/member'));
  expect(json).toMatchObject(JSON.parse(JSON.stringify(toJson({ id: 'c', term: cluster.leader!.status().term }))));
  const request = { method: 'POST', body: '{}', headers: { 'content-type': 'application/json' } };
  const refused = await cluster.settled(ask(inspections.get('a')!, '/members/c/commands/member/snapshot', request));
  expect([refused.status, refused.json.error.code]).toEqual([403, 'read-only']);
});

it('returns 502 for an unreachable member and 404 for a chained proxy path', async () => {
  const { cluster, inspections } = await start();
  const away = await cluster.settled(ask(inspections.get('a')!, '/members/d/status'));
  expect([away.status, away.json.outcome, away.json.error.code]).toEqual([502, 'failed', 'unreachable']);
  const row = await cluster.settled(ask(inspections.get('a')!, '/members/b/members/c/status'));
  expect(row.status).toBe(404);
});

it('/overview returns the clusters and the local status together', async () => {
  const { cluster, inspections } = await start();
  const { json } = await cluster.settled(ask(inspections.get('a')!, '/overview'));
  expect(json).toMatchObject({
    clusters: [{ level: 'well' }],
    status: { member: 'a', parts: { member: { kind: 'log' } } },
  });
});

it('shows the last events of the other members', async () => {
  const { cluster, inspections } = await start();
  const member = cluster.replicas.get('b')!;
  let last = 0;
  for (let i = 0; i <= SHARED_EVENTS; i++) {
    await cluster.settled(member.applied(() => member.state.put('a', i)));
    last = await cluster.settled(member.node.snapshot());
  }
  const [view] = (await cluster.settled(ask(inspections.get('a')!, '/cluster'))).json as ClusterView[];
  const snapshots = view!.events!.filter(({ name }) => name === 'snapshot');
  expect(snapshots).toHaveLength(SHARED_EVENTS);
  expect(snapshots.at(-1)).toMatchObject({ member: 'b', message: `a snapshot covers the log up to entry ${last}` });
});

const event = { id: 1, at: '2026-01-01T00:00:00.000Z', part: 'member', name: 'snapshot', message: 'done' };

it.each([
  ['none', undefined, 0],
  ['malformed events', [null, { ...event, at: 'now' }, { ...event, message: 1 }, event], 1],
  ['too many', Array.from({ length: SHARED_EVENTS + 1 }, () => event), SHARED_EVENTS],
])('`readEvents` returns only valid events when a member sends %s', (_, sent, count) => {
  expect(readEvents('b', sent)).toEqual(Array.from({ length: count }, () => ({ member: 'b', ...event })));
});

it('`inspect` releases the transport and its subscriptions when a part is invalid', async () => {
  const [transport, unfollow] = [new MemoryNetwork().transport('a'), vi.fn()];
  const right = { status: () => null, events: () => unfollow };
  expect(() => inspect({ right, wrong: {} as never }, { transport })).toThrow('parts.wrong');
  expect(unfollow).toHaveBeenCalledOnce();
  await inspect({}, { transport }).close();
});
