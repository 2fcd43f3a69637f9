import { describe, expect, it } from 'vitest';
import { exploreMachines, formatPath } from '../../../../src/entries/testing.ts';
import { isThorough } from '../../../support/budget.ts';
import { zab, zabSymmetry, type ZabModel, type ZabModelOptions } from '../../../stress/models/zab/broadcast.ts';
import { broadcastBugs, electionBugs } from '../../../stress/models/zab/bugs.ts';
import { differentHistories, zabElection, type ElectionModelOptions } from '../../../stress/models/zab/election.ts';
import { invariants, type Sequence } from '../../../stress/models/zab/invariants.ts';
import { expectAllToHold } from './outcomes.ts';

const twoInFlight = { maxInFlight: 2, lossy: true };
const threeInFlight = { maxInFlight: 3, lossy: true };
const slowDisk = { crashes: 1, storage: 'later' } as const;

function symmetric(options: ZabModelOptions): ZabModel {
  return { ...zab(options), symmetry: zabSymmetry(options.servers) };
}

/**
 * Returns the formatted counterexample for one invariant. The other invariants are disabled, because they might be
 * violated first.
 */
function counterexampleFor(name: keyof typeof invariants, model: ZabModel): string {
  const { violation } = exploreMachines({ ...model, properties: model.properties!.filter((one) => one.name === name) });
  expect(violation?.name).toBe(name);
  return formatPath(violation!.path!);
}

describe('exhaustive exploration of Zab with an election oracle', () => {
  const small: [string, ZabModelOptions][] = [
    ['two servers, two epochs, two updates', { servers: 2, epochs: 2, updates: 2, network: twoInFlight }],
    ['three servers that all want one epoch', { servers: 3, epochs: 1, updates: 0, network: threeInFlight }],
  ];
  const larger: typeof small = [
    ['three servers, two epochs', { servers: 3, epochs: 2, updates: 1, network: twoInFlight }],
    [
      'three servers, a crash between any two writes',
      { servers: 3, epochs: 1, updates: 1, network: twoInFlight, ...slowDisk },
    ],
    [
      'two epochs, a crash between any two writes',
      { servers: 2, epochs: 2, updates: 1, network: twoInFlight, ...slowDisk },
    ],
    [
      'three epochs, a repeated message',
      { servers: 2, epochs: 3, updates: 0, network: { ...twoInFlight, duplicating: 1 } },
    ],
  ];
  it.each(isThorough ? [...small, ...larger] : small)('keeps its invariants: %s', (_, options) => {
    expectAllToHold(exploreMachines(symmetric(options)));
  });
});

describe.runIf(isThorough)('Zab with a planted bug', () => {
  it('has two leaders in an epoch when a promise is not stored', () => {
    const bug = broadcastBugs.promiseNotStored;
    const model = symmetric({ servers: 3, epochs: 1, updates: 0, crashes: 1, network: twoInFlight, bug });
    expect(counterexampleFor('one established leader an epoch', model)).toMatch(/crash and restart/);
  });

  it('has two leaders when the same epoch is promised to two servers', () => {
    const model = symmetric({
      servers: 3,
      epochs: 1,
      updates: 0,
      network: threeInFlight,
      bug: broadcastBugs.promisedTwice,
    });
    expect(counterexampleFor('one established leader an epoch', model)).toMatch(/(ackEpoch {"newEpoch":2[^]*){2}/);
  });

  /** Fixing the leaders to `n1` and then `n2` greatly reduces the state space. */
  const inTurn = {
    servers: 3,
    epochs: 2,
    updates: 0,
    network: twoInFlight,
    mayName: (id, leader, epoch) => leader === (id === 'n2' || epoch > 1 ? 'n2' : 'n1'),
  } satisfies ZabModelOptions;

  it.each(['prefix', 'agreement'] as const)(
    "violates %s when the leader's quorum includes a follower with a newer history",
    (name) => {
      const steps = counterexampleFor(name, zab({ ...inTurn, bug: broadcastBugs.aheadCounted }));
      expect(steps).toMatch(/ackEpoch {"newEpoch":3,"epoch":2/);
    },
  );

  it('loses delivered updates when NEWLEADER is acknowledged before it is durable', () => {
    const steps = counterexampleFor('prefix', zab({ ...inTurn, ...slowDisk, bug: broadcastBugs.earlyAck }));
    expect(steps).toMatch(/crash and restart, 0 of 1 pending writes kept/);
  });

  it('violates local primary order after a rejected update when the order check is removed', () => {
    const bug = broadcastBugs.orderNotChecked;
    const model = symmetric({ servers: 2, epochs: 1, updates: 3, window: 1, network: twoInFlight, bug });
    expect(counterexampleFor('local primary order', model)).toMatch(/"epoch":2,"id":3/);
  });

  it("delivers an old epoch's update in a later epoch when the order is not checked", () => {
    const model = symmetric({
      servers: 2,
      epochs: 2,
      updates: 2,
      network: twoInFlight,
      bug: broadcastBugs.orderNotChecked,
    });
    expect(counterexampleFor('global primary order', model)).toMatch(/"newEpoch":3[^]*command .*"epoch":2,"id":2/);
  });

  it('violates primary integrity when a primary sends before it has applied its log', () => {
    const model = symmetric({ servers: 2, epochs: 2, updates: 1, network: twoInFlight, mayBegin: () => true });
    expect(counterexampleFor('primary integrity', model)).toMatch(/command .*"epoch":3/);
  });
});

describe('the invariants that no planted bug violates', () => {
  const [a, b] = [
    { epoch: 2, id: 1 },
    { epoch: 2, id: 2 },
  ];
  it.each<[keyof typeof invariants, string, Sequence[]]>([
    ['integrity', 'an update that nobody sent', [[a, { epoch: 2, id: 3 }]]],
    ['integrity', 'an update that is delivered twice', [[a, a]]],
    [
      'total order',
      'two orders of the same updates',
      [
        [a, b],
        [b, a],
      ],
    ],
  ])('the %s invariant rejects %s', (name, _, sequences) => {
    const broadcasts = [a, b].map((update) => ({ ...update, basis: [] }));
    expect(invariants[name]({ leaders: {}, broadcasts, sequences })).toBe(false);
  });
});

describe('exhaustive exploration of fast leader election', () => {
  it.each<[string, ElectionModelOptions]>([
    ['the later epoch over the longer history', differentHistories],
    ['the longer history within an epoch', { histories: [[2], [2, 2], []], ranking: ['n3', 'n1', 'n2'] }],
    ['the highest id among equal histories', { histories: [[2], [2], []], ranking: ['n3', 'n1', 'n2'] }],
  ])('without faults, elects %s', (_, options) => {
    expectAllToHold(exploreMachines(zabElection(options)));
  });

  it('keeps its invariants when messages are lost and reordered', () => {
    const trouble = isThorough ? { rounds: 2, network: twoInFlight } : { rounds: 1, network: twoInFlight };
    expectAllToHold(exploreMachines(zabElection({ ...differentHistories, trouble })));
  });

  it.runIf(isThorough)('elects without a majority when a planted bug counts votes from an earlier round', () => {
    const trouble = { rounds: 2, network: twoInFlight };
    const model = zabElection({ ...differentHistories, trouble, bug: electionBugs.oldRoundCounted });
    expect(exploreMachines(model).violation?.name).toMatch(/^a server settles on a majority/);
  });

  it('votes for an older history when the epoch is ignored', () => {
    const model = zabElection({ ...differentHistories, bug: electionBugs.epochIgnored });
    expect(exploreMachines(model).violation?.name).toBe('no server votes for a history that is behind its own');
  });
});
