import { describe, expect, it } from 'vitest';
import {
  CAUGHT_UP_LAG,
  planBootstrap,
  nextSteps,
  findOwnBootstrap,
  type Follower,
  type PeerPod,
  type PodView,
} from '../../../../src/replication/state/stateful-set/decisions.ts';
import { parsePodMessage } from '../../../../src/replication/state/stateful-set/messages.ts';
import { hasRole, podProblems } from '../../../../src/replication/state/stateful-set/problems.ts';
import { ordinalOf } from '../../../../src/replication/state/stateful-set/set.ts';
import { reconcileVolume, type InitialVolumes } from '../../../../src/replication/state/stateful-set/volume.ts';

const set = { name: 'app', domain: 'app.shop.svc', port: 4100, initialMemberCount: 3, removeAfterMs: 5000 };
const INITIAL_VOLUMES = ['v0', 'v1', 'v2'];

const pod = (ordinal: number, founding: InitialVolumes | null, more: Partial<PeerPod> = {}): PeerPod => {
  return { id: `app-${ordinal}`, volume: { id: `v${ordinal}`, founding }, leader: null, isUp: true, ...more };
};
const wiped = (ordinal: number): PeerPod => pod(ordinal, null, { volume: { id: 'new', founding: null } });
const viewOf = ({ id, volume }: PeerPod, ...others: PeerPod[]): PodView => ({ set, id, volume, others });
const follower = (ordinal: number, more: Partial<Follower> = {}): Follower => {
  return { id: `app-${ordinal}`, voter: true, flow: 'replicate', lag: 0, silentMs: 0, ...more };
};
const steps = (others: PeerPod[], followers: Follower[]): string[] =>
  nextSteps(viewOf(pod(0, INITIAL_VOLUMES), ...others), followers).map(({ type, id }) => `${type} ${id}`);

describe('bootstrapping', () => {
  it('is started only by pod 0, with the volume ids of all initial members', () => {
    expect(planBootstrap(viewOf(pod(0, null), pod(2, null), pod(3, null), pod(1, null)))).toEqual(INITIAL_VOLUMES);
    expect(planBootstrap(viewOf(pod(1, null), pod(0, null), pod(2, null)))).toBeNull();
  });

  it('waits while an initial member is down', () => {
    expect(planBootstrap(viewOf(pod(0, null), pod(1, null), pod(2, null, { isUp: false })))).toBeNull();
  });

  it('is ruled out once any pod reports an existing cluster, even if that pod is now down', () => {
    expect(planBootstrap(viewOf(pod(0, null), pod(1, null), pod(2, null), pod(5, [], { isUp: false })))).toBeNull();
  });

  it('admits only the volumes listed at bootstrap', () => {
    expect(findOwnBootstrap(viewOf(pod(1, null), pod(0, INITIAL_VOLUMES)))).toEqual(INITIAL_VOLUMES);
    expect(findOwnBootstrap(viewOf(wiped(1), pod(0, INITIAL_VOLUMES)))).toBeNull();
  });
});

describe('the leader', () => {
  it('plans membership changes in a fixed order, starting with removals', () => {
    const others = [pod(10, INITIAL_VOLUMES), pod(5, INITIAL_VOLUMES), wiped(2)];
    const followers = [follower(1, { voter: false }), follower(2), follower(4, { silentMs: 5000 })];
    const expected = ['remove app-4', 'welcome app-2', 'learner app-5', 'learner app-10', 'voter app-1'];
    expect(steps(others, followers)).toEqual(expected);
  });

  it('does not remove silent initial members, non-pod members, or briefly silent pods', () => {
    const silentMs = 1e9;
    const followers = [
      follower(1, { silentMs }),
      follower(3, { silentMs: 4999 }),
      follower(9, { id: 'old', silentMs }),
    ];
    expect(steps([], followers)).toEqual([]);
  });

  it('takes no action for an initial member that has not yet learned of the bootstrap', () => {
    expect(steps([pod(1, null)], [follower(1)])).toEqual([]);
  });

  it('ignores pods that belong to another cluster or are down', () => {
    const gone = { isUp: false };
    expect(steps([pod(3, ['other']), pod(4, INITIAL_VOLUMES, gone), { ...wiped(1), ...gone }], [follower(1)])).toEqual(
      [],
    );
  });

  it('promotes a learner only once it has caught up', () => {
    const learners = [{ lag: CAUGHT_UP_LAG }, { lag: CAUGHT_UP_LAG + 1 }, { flow: 'snapshot' as const }];
    const followers = learners.map((more, at) => follower(at + 1, { voter: false, ...more }));
    expect(steps([], followers)).toEqual(['voter app-1']);
  });

  it('demotes an added voter if the initial members would otherwise not be a majority', () => {
    expect(steps([], [follower(4), follower(5), follower(6, { voter: false })])).toEqual(['learner app-5']);
  });
});

describe('a pod', () => {
  it('`hasRole` accepts the role `learner` only for pods that are not meant to become voters', () => {
    const roles = [1, 4, 5].map((ordinal) => hasRole(viewOf(pod(ordinal, INITIAL_VOLUMES)), 'learner'));
    expect([roles, hasRole(viewOf(pod(5, INITIAL_VOLUMES)), 'none')]).toEqual([[false, false, true], false]);
  });

  const node = { membership: 'voter', leader: null, members: ['app-0', 'app-1', 'app-2'], peers: [] } as const;

  it.each([
    [['app-1 other-cluster'], viewOf(pod(0, INITIAL_VOLUMES), pod(1, ['other']))],
    [['app-2 journal-lost'], viewOf(pod(0, INITIAL_VOLUMES), wiped(2), wiped(3))],
    [['app-0 no-leader'], viewOf(pod(0, null), pod(1, null), pod(2, null))],
    [['app-1 never-up', 'app-2 never-up'], viewOf(pod(0, null), pod(1, null, { isUp: false }))],
    [['app-0 not-a-member'], viewOf(wiped(0), pod(1, INITIAL_VOLUMES, { leader: 'app-1' }))],
    [
      ['app-0 no-majority', 'app-1 never-up'],
      viewOf(wiped(0), pod(1, INITIAL_VOLUMES, { leader: 'app-1', isUp: false }), wiped(2)),
    ],
  ])("`podProblems` derives the problems %j from the pod's view of its peers", (problems, view) => {
    expect(podProblems(view, node, []).map(({ member, reason }) => `${member} ${reason}`)).toEqual(problems);
  });

  it('advises waiting, not fixing the host name, when a peer is missing from DNS', () => {
    const found = { member: 'app-1', reason: 'unknown-host', message: '', remedy: 'correct the host name' } as const;
    const [problem] = podProblems(viewOf(pod(0, INITIAL_VOLUMES)), node, [found]);
    expect(problem!.remedy).toMatch(/^wait until the pod runs.*publishNotReadyAddresses/);
  });

  it('advises waiting, not manual action, after it is removed', () => {
    const found = { member: 'app-3', reason: 'not-a-member', message: '', remedy: 'add it' } as const;
    const view = viewOf(pod(3, INITIAL_VOLUMES), pod(0, INITIAL_VOLUMES, { leader: 'app-0' }));
    const problems = podProblems(view, { ...node, membership: 'none' }, [found]);
    expect(problems).toMatchObject([{ reason: 'not-a-member', remedy: 'wait: the leader does this automatically' }]);
  });

  it('reports a wrong secret while it waits for the initial members', () => {
    const problem = { reason: 'other-secret', message: 'it has another secret', remedy: 'give the same' } as const;
    const peers = [{ id: 'app-1', problem }];
    const problems = podProblems(viewOf(pod(0, null), pod(2, null)), { ...node, peers }, []);
    expect(problems).toMatchObject([{ member: 'app-1', reason: 'other-secret', remedy: 'give the same' }]);
  });

  it.each([
    ['a new volume', null, 0, { id: 'new', founding: null }],
    ['a log that predates `statefulSet`', null, 9, { id: 'new', founding: [] }],
    ['an interrupted bootstrap', { id: 'v0', founding: null }, 1, { id: 'v0', founding: null }],
    ['a log that was copied in', { id: 'v0', founding: null }, 9, { id: 'v0', founding: [] }],
    ['its own log', { id: 'v0', founding: INITIAL_VOLUMES }, 1, { id: 'v0', founding: INITIAL_VOLUMES }],
    ['volume metadata without a log', { id: 'v0', founding: INITIAL_VOLUMES }, 0, { id: 'new', founding: null }],
  ])('recognizes %s at startup', (_, stored, lastIndex, volume) => {
    expect(reconcileVolume(stored, lastIndex, 'new')).toEqual(volume);
  });

  it('treats only ordinals 0 to 63 of its own set as pod names', () => {
    const ids = ['app-0', 'app-63', 'app-64', 'app-01', 'app-1-2', 'apple-1', 'client-1'];
    expect(ids.map((id) => ordinalOf(set, id))).toEqual([0, 63, null, null, null, null, null]);
  });

  it('drops messages that are malformed', () => {
    const id = '0123456789abcdef';
    const hello = { type: 'hello', domain: set.domain, volume: { id, founding: [id] }, leader: null };
    const volumes = [null, { id }, { id: 'a b', founding: null }, { id, founding: [1] }];
    const malformed = [
      ...[null, 'hello', { ...hello, type: 'other' }, { ...hello, leader: 1 }],
      ...[undefined, 'a'.repeat(190)].map((domain) => ({ ...hello, domain })),
      ...[...volumes, { id, founding: Array(65).fill(id) }].map((volume) => ({ ...hello, volume })),
      { type: 'welcome', volume: { id, founding: null } },
    ];
    expect([hello, ...malformed].map(parsePodMessage)).toEqual([hello, ...malformed.map(() => null)]);
  });
});
