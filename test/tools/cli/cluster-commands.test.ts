import { afterEach, expect, it, vi } from 'vitest';
import { openTcpTransport } from '../../../src/entries/transport/tcp.ts';
import { openRequests } from '../../../src/host/requests/request.ts';
import { LeaderRoute } from '../../../src/host/sessions/leader-route.ts';
import { GROUPS_CHANNEL } from '../../../src/replication/state/cluster/groups.ts';
import { quorate } from './in-process.ts';

afterEach(() => void vi.restoreAllMocks());

const members = ['a', 'b', 'c'].map((id, lag) => ({ id, address: null, voter: id !== 'c', lag, silentMs: 7 }));
const STATUS = { leader: 'a', members, problems: [] };

/** Runs a command against a mock leader, which gives these answers in turn. */
async function cluster(line: string, ...answers: unknown[]) {
  await using leader = await openTcpTransport({ id: 'a', cluster: 'quorate', listen: { host: '127.0.0.1', port: 0 } });
  const groups = ['store', 'jobs'].map((group) => ({ group, part: group }));
  openRequests(leader.channel(GROUPS_CHANNEL), { handler: () => groups });
  const ask = vi.spyOn(LeaderRoute.prototype, 'ask').mockImplementation(async () => {
    const answer = answers.shift();
    if (answer instanceof Error) throw answer;
    return answer;
  });
  const result = await quorate('cluster', ...line.split(' '), '--member', `a=${leader.address!}`);
  return { ...result, lastRequest: ask.mock.lastCall?.[0] };
}

it.each([
  ['add d=d:4', { type: 'add', member: { id: 'd', address: 'd:4' }, role: 'voter' }, false],
  ['add d=d:4 --learner', { role: 'learner' }, false],
  ['add d=d:4 --force', { role: 'voter' }, true],
  ['remove c', { type: 'remove', member: 'c' }, false],
  ['remove b --force', { member: 'b' }, true],
])('cluster %s requests the change %j with force=%s', async (line, change, force) => {
  expect(await cluster(line, STATUS)).toMatchObject({ code: 0, lastRequest: { change, force } });
});

it.each([
  ['add d=d:4', []],
  ['remove b', [STATUS]],
])('cluster %s fails if the leader refuses', async (line, earlier) => {
  expect(await cluster(line, ...earlier, new Error('no'))).toMatchObject({ code: 1, out: '', error: 'quorate: no\n' });
});

it.each([
  ['transfer', null],
  ['transfer b', 'b'],
])('cluster %s prints the new leader', async (line, to) => {
  expect(await cluster(line, STATUS, 'b')).toMatchObject({ code: 0, out: 'b leads\n', lastRequest: { to } });
});

it('`cluster status` exits with 1 when a resource is nearly full, and names the fullest member', async () => {
  const disk = { resource: 'disk', limit: 100, isNearlyFull: true, remedy: 'trim' };
  const capacity = [
    { ...disk, member: 'a', used: 81 },
    { ...disk, member: 'b', used: 90 },
  ];
  const { code, out } = await cluster('status --group jobs', { ...STATUS, capacity });
  expect([code, out.match(/PROBLEM.*/g)]).toEqual([1, ['PROBLEM b has used 90 % of its disk capacity; trim']]);
});

it('cluster status shows roles and lag, and fails on a problem', async () => {
  const problems = [{ member: 'b', message: 'it is silent', remedy: 'start it' }];
  const { code, out } = await cluster('status --group jobs', { ...STATUS, problems });
  expect(code).toBe(1);
  expect(out.trim().replace(/ +/g, ' ').split('\n')).toEqual([
    'a leads',
    'b follows 1 entries behind, last seen 7 ms ago',
    'c learns 2 entries behind, last seen 7 ms ago',
    'PROBLEM b: it is silent; start it',
  ]);
});

it.each([
  [[members[1]], 'NOTE a is in your list, but it is not a member'],
  [[members[1], { ...members[0], address: 'old:1' }], 'the other members connect to it at old:1'],
])('cluster status succeeds with a note when the member list is out of date (%#)', async (members, note) => {
  expect(await cluster('status --group jobs', { ...STATUS, members })).toMatchObject({
    code: 0,
    out: expect.stringContaining(note),
  });
});

const usageOf = (member: string, resource: string, used: number, isNearlyFull: boolean) => ({
  member,
  resource,
  used,
  limit: 100,
  isNearlyFull,
  remedy: '',
});

it('`cluster status` succeeds when no resource is nearly full', async () => {
  const capacity = [usageOf('a', 'disk', 50, false)];
  expect((await cluster('status --group jobs', { ...STATUS, capacity })).code).toBe(0);
});

it('`cluster status` reports a nearly full member even if a healthy member uses a larger share', async () => {
  const capacity = [usageOf('a', 'disk', 95, false), usageOf('b', 'disk', 85, true)];
  expect((await cluster('status --group jobs', { ...STATUS, capacity })).out).toContain('PROBLEM b');
});

it('`cluster status` reports each nearly full resource', async () => {
  const capacity = [usageOf('a', 'disk', 95, true), usageOf('a', 'heap', 85, true)];
  expect((await cluster('status --group jobs', { ...STATUS, capacity })).out.match(/PROBLEM/g)).toHaveLength(2);
});

it('`cluster status` refuses the options of `cluster start`', async () => {
  expect(await cluster('status --id a')).toMatchObject({
    code: 2,
    error: expect.stringContaining('--id is not an option'),
  });
});
