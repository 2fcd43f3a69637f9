import { describe, expect, it } from 'vitest';
import { RoundRobin } from '../../../src/entries/balancer.ts';
import type { Row } from '../../../src/entries/sql.ts';
import type { Sample } from '../../../src/services/replicas/observation.ts';
import { mysqlProbe } from '../../../src/services/replicas/probes/mysql.ts';
import { Routing } from '../../../src/services/replicas/routing.ts';
import { EMPTY_HISTORY } from '../../../src/services/replicas/session-entries.ts';
import { MAX_SAMPLES, Topology } from '../../../src/services/replicas/topology.ts';

const [FIRST, SECOND] = ['3e11fa47-71ca-11e1-9e33-c80aa9429562', '8a94f357-aab4-11df-86ab-c80aa9429563'];

const probe = (row: Row) => mysqlProbe()(() => Promise.resolve([{ time: 1, ...row }]));
const probeMysql = (row: Row) => probe({ version: '9.6.0', uuid: SECOND, mode: 'ON', ordered: 1, readonly: 1, ...row });

/** Creates a topology, and a function that feeds it MariaDB poll results one millisecond apart. */
function mariadbTopology() {
  const topology = new Topology(['a', 'b', 'c']);
  let now = 0;
  const see = async (name: string, role: 'writable' | 'read-only', gtids: string): Promise<void> => {
    const positions = { applied: gtids.split(',').at(-1), copied: '', logged: gtids };
    const row = {
      version: '10.11-MariaDB',
      id: 'abc'.indexOf(name) + 1,
      binlog: 1,
      readonly: role === 'writable' ? 'OFF' : 'ON',
    };
    const sample: Sample = { ...(await probe({ ...row, ...positions })), sentAt: ++now, answeredAt: now };
    topology.observe(name, sample);
  };
  return { topology, see, followers: () => topology.followers.map(({ server }) => server.name) };
}

describe('a MySQL position', () => {
  it('has one entry per server UUID and GTID tag', async () => {
    const { position } = await probeMysql({ executed: `${FIRST}:1-5:7:etl:1-3,\n${SECOND}:1` });
    expect(position.map(({ log, index }) => [log, index])).toEqual([
      [FIRST, 7],
      [`${FIRST}_etl`, 3],
      [SECOND, 1],
    ]);
  });

  it('ends at the first gap on a replica that commits out of order', async () => {
    expect((await probeMysql({ executed: `${FIRST}:1-5:7`, ordered: 0 })).position).toMatchObject([{ index: 5 }]);
  });

  it('distinguishes servers whose UUIDs differ only at the end, such as hand-edited clones', async () => {
    const [one, other] = await Promise.all(
      ['a', 'b'].map((end) => probeMysql({ uuid: FIRST.slice(0, -1) + end, executed: '' })),
    );
    expect(one!.writer).not.toBe(other!.writer);
  });

  it('is refused without GTIDs', async () => {
    await expect(probeMysql({ executed: '', mode: 'OFF' })).rejects.toThrow('turn on gtid_mode');
  });
});

describe('a MariaDB cluster', () => {
  it('does not return to a former primary when the new one fails', async () => {
    const { topology, see } = mariadbTopology();
    await see('a', 'writable', '0-1-5');
    await see('b', 'read-only', '0-1-5');
    topology.fail('a', new Error('it is down'));
    await see('b', 'writable', '0-1-5,0-2-6');
    expect(topology.primary?.name).toBe('b');
    topology.fail('b', new Error('it is down'));
    await see('a', 'writable', '0-1-5');
    expect([topology.primary, topology.whyNoPrimary]).toEqual([
      undefined,
      expect.stringContaining('b took over from it'),
    ]);
  });

  it.each([
    ['read-only', 'no-primary'], // it may have been promoted since
    ['writable', 'session-lost'],
  ] as const)('rejects a token from an unreachable server (last seen as %s) with the code %s', async (role, code) => {
    const { topology, see } = mariadbTopology();
    await see('b', role, '0-1-5');
    topology.fail('b', new Error('it is out of reach'));
    await see('a', 'writable', '0-1-5');
    await see('c', 'read-only', '0-1-5');
    const routing = new Routing(topology, {
      balancer: new RoundRobin([]),
      maxFallbacks: 1,
      maxLagMs: 1,
      maxAwaitedLagMs: 1,
    });
    const seen = { ...EMPTY_HISTORY, marks: [{ log: '0', writer: '2', index: 6 }] };
    expect(() => routing.choose({ startedAt: 0, seen, maxAgeMs: Infinity }, false)).toThrow(
      expect.objectContaining({ code }),
    );
  });

  it('recovers its primary when an accidentally writable replica is stopped', async () => {
    const { topology, see } = mariadbTopology();
    await see('a', 'writable', '0-1-5');
    await see('b', 'writable', '0-1-5');
    topology.fail('b', new Error('it is down'));
    expect(topology.primary?.name).toBe('a');
  });

  it('excludes a replica whose higher sequence number came from another server', async () => {
    const { see, followers } = mariadbTopology();
    await see('b', 'writable', '0-1-850,0-2-860');
    await see('c', 'read-only', '0-1-900');
    expect(followers()).toEqual([]);
    await see('c', 'read-only', '0-2-860');
    expect(followers()).toEqual(['c']);
  });

  it('excludes a replica that is still ahead of the primary after the next poll', async () => {
    const { see, followers } = mariadbTopology();
    await see('a', 'writable', '0-1-5');
    await see('b', 'read-only', '0-1-6');
    await see('c', 'read-only', '0-1-900');
    expect(followers()).toEqual(['b', 'c']);
    await see('a', 'writable', '0-1-6');
    await see('c', 'read-only', '0-1-901');
    expect(followers()).toEqual(['b']);
  });

  it('keeps at most MAX_SAMPLES samples, and overstates the lag of older positions', async () => {
    const { topology, see } = mariadbTopology();
    const count = 2 * MAX_SAMPLES;
    for (let index = 1; index <= count; index++) await see('a', 'writable', `0-1-${index}`);
    await see('b', 'read-only', '0-1-2');
    await see('c', 'read-only', `0-1-${count - 10}`);
    expect(topology.followers.map(({ lagMs }) => lagMs)).toEqual([count - 1, 10]);
  });
});

it("a MySQL primary's history includes GTIDs after a gap, and its own log before the first write", async () => {
  const { history } = await probeMysql({ executed: `${FIRST}:1-5:7`, ordered: 0, readonly: 0 });
  expect(history).toMatchObject([
    { log: FIRST, index: 7 },
    { log: SECOND, index: 0 },
  ]);
});

it('MariaDB needs a binary log only on a writable server', async () => {
  const row = { version: 'MariaDB', id: 1, binlog: 0, applied: '', copied: '', logged: '' };
  await expect(probe({ ...row, readonly: 0 })).rejects.toThrow('log_bin');
  expect(await probe({ ...row, readonly: 1 })).toMatchObject({ isWritable: false });
});

it.each([
  ['OFF', 9],
  ['ON', 5],
])('with read_only %s, a GTID that MariaDB logged but did not apply yields position %i', async (readonly, index) => {
  const gtids = { applied: '0-1-5,1-1-3', copied: '0-1-5,1-1-3', logged: '0-2-9' };
  const { position } = await probe({ version: 'MariaDB', id: 2, binlog: 1, readonly, ...gtids });
  expect(position).toMatchObject([
    { log: '1', index: 3 },
    { log: '0', index },
  ]);
});

it.each([
  ['', '0-1-1'],
  ['0-1-1', ''],
])(
  'a primary with the GTID position "%s" and a replica with "%s" are not treated as different clusters',
  async (primary, replica) => {
    const { topology, see } = mariadbTopology();
    await see('a', 'writable', primary);
    await see('b', 'read-only', replica);
    expect(topology.problemOf(topology.servers.get('b')!)).toBeUndefined();
  },
);

it('the router throws `session-lost` only after polling every reachable server', async () => {
  const { topology, see } = mariadbTopology();
  await see('a', 'writable', '0-1-5');
  await see('c', 'read-only', '0-1-5');
  topology.fail('c', new Error('it is down'));
  const routing = new Routing(topology, {
    balancer: new RoundRobin([]),
    maxFallbacks: 1,
    maxLagMs: 1,
    maxAwaitedLagMs: 1,
  });
  const need = {
    startedAt: 0,
    seen: { ...EMPTY_HISTORY, marks: [{ log: '0', writer: '2', index: 6 }] },
    maxAgeMs: Infinity,
  };
  expect(routing.choose(need, false)).toBeUndefined();
  expect(routing.timeoutOf(need, 1).code).toBe('no-primary');
  await see('b', 'read-only', '0-1-5');
  expect(() => routing.choose(need, false)).toThrow(expect.objectContaining({ code: 'session-lost' }));
});
