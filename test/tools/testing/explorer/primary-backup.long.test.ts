import { describe, expect, it, onTestFinished } from 'vitest';
import * as primaryBackupModule from '../../../../src/entries/primary-backup.ts';
import { exploreMachines } from '../../../../src/entries/testing.ts';
import type { ExploredPrimaryBackup } from '../../../stress/models/primary-backup-host.ts';
import { primaryBackup, type PrimaryBackupModelOptions as Options } from '../../../stress/models/primary-backup.ts';
import { budget, isThorough } from '../../../support/budget.ts';
import { plant, removeMutant, type Mutant } from '../../../support/mutants.ts';

const failover: Options = {
  members: 2,
  timeouts: 1,
  reviews: 1,
  requests: ['update', 'read'],
  goals: ['another member takes over after an update is committed', 'a read waits at a primary that was replaced'],
};
const changingSet: Options = {
  members: 2,
  reviews: 2,
  storeFaults: 1,
  requests: ['update'],
  goals: ['the set shrinks and grows again', 'a write can land after its primary gave up on it'],
};
const asynchronous: Options = {
  members: 2,
  acks: 0,
  timeouts: 1,
  reviews: 1,
  requests: ['update'],
  goals: ['a loss is reported', 'a former primary must rewind'],
};
const restart: Options = {
  members: 2,
  timeouts: 1,
  crashes: 1,
  storage: 'later',
  requests: ['update'],
  goals: ['another member takes over after an update is committed'],
};
const three: Options = { members: 3, timeouts: 1, goals: ['two members are primaries at once'] };
const changingMembers: Options = {
  members: 3,
  acks: 1,
  reviews: 2,
  requests: ['remove', 'add'],
  goals: ['the set shrinks and grows again'],
};
const byHand: Options = {
  members: 2,
  requests: ['transfer', 'update', 'promote'],
  goals: ['another member takes over and commits an update', 'another member takes over after an update is committed'],
};

describe('exhaustive exploration of primary-backup', () => {
  const cases: [string, Options][] = [
    ['a set that shrinks and grows while the store times out', changingSet],
    ['asynchronous mode', asynchronous],
    ['a failover, a change of the set and a read', failover],
    ['slow disks and a crash', restart],
    ['three members that all acknowledge', three],
    ['three members, and one backup acknowledges', { ...three, acks: 1 }],
    ['one backup acknowledges, and a member is removed and added', changingMembers],
    ['a handover, and a promotion by hand', byHand],
  ];

  it.each(cases.slice(0, budget(2, cases.length)))('keeps every invariant and reaches every goal: %s', (_, options) => {
    const result = exploreMachines(primaryBackup(options));
    expect(result.properties.filter(({ outcome }) => outcome !== 'holds').map(({ name }) => name)).toEqual([]);
    expect(result.complete).toBe(true);
  });
});

interface Bug extends Pick<Mutant, 'name' | 'file' | 'find' | 'replace'> {
  readonly options: Options;
  readonly breaks: string;
}

const COPIES = 'enough members of the stored set have each committed entry';

const bugs: readonly Bug[] = [
  {
    name: 'forgets a write that timed out',
    file: 'services/primary-backup/rules.ts',
    find: 'primary.isUnsure = true',
    replace: 'primary.isUnsure = false',
    options: changingSet,
    breaks: COPIES,
  },
  {
    name: 'promotes a member that is not in sync',
    file: 'services/primary-backup/promotion.ts',
    find: 'if (obstacle !== null) return endPromotion(member, obstacle);',
    replace: "if (obstacle === 'notInSync') return claimEpoch(member, Object.assign(promotion, { cause: 'force' }));",
    options: failover,
    breaks: COPIES,
  },
  {
    name: 'publishes a backup before it waits for it',
    file: 'services/primary-backup/in-sync.ts',
    find: 'and(quorumOfRecord(record), quorumOfRecord(next))',
    replace: 'quorumOfRecord(record)',
    options: changingSet,
    breaks: COPIES,
  },
  {
    name: 'publishes a backup that has not caught up',
    file: 'services/primary-backup/in-sync.ts',
    find: 'storedIndexOf(id) >= needed',
    replace: 'storedIndexOf(id) >= 0',
    options: changingSet,
    breaks: COPIES,
  },
  {
    name: 'drops a backup before the store has confirmed that',
    file: 'services/primary-backup/in-sync.ts',
    find: 'and(quorumOfRecord(record), quorumOfRecord(next))',
    replace: 'quorumOfRecord(next)',
    options: changingSet,
    breaks: COPIES,
  },
  {
    name: 'fences too few',
    file: 'services/primary-backup/promotion.ts',
    find: 'inSync.length - copies + 1',
    replace: 'Math.max(1, inSync.length - copies)',
    options: { ...three, acks: 1 },
    breaks: 'committed entries survive every promotion',
  },
  {
    name: 'claims an epoch without comparing the revision',
    file: 'services/primary-backup/store-requests.ts',
    find: 'member.state.store.revision!',
    replace: "member.state.role === 'leader' ? member.state.store.revision : undefined",
    options: failover,
    breaks: 'an epoch has one primary',
  },
  {
    name: 'reads without asking the backups',
    file: 'raft/leader-log/reads.ts',
    find: 'reachedByQuorum(server, server.state.round, (peer) => peer.round)',
    replace: 'server.state.round',
    options: failover,
    breaks: 'no read is stale',
  },
  {
    name: 'makes an update before it has applied those of earlier epochs',
    file: 'raft/leader-log/leader.ts',
    find: 'state.termStartIndex = state.log.lastIndex + 1',
    replace: 'state.termStartIndex = 0',
    options: { members: 2, timeouts: 1, requests: ['update', 'update'] },
    breaks: 'updates are committed in primary order',
  },
  {
    name: 'applies as a backup what is not committed',
    file: 'services/primary-backup/asynchronous.ts',
    find: ': commitIndex;',
    replace: ': state.storedIndex;',
    options: asynchronous,
    breaks: 'backups apply only what is committed',
  },
  {
    name: 'does not report a loss',
    file: 'services/primary-backup/asynchronous.ts',
    find: "output<FailoverOutput>(member, { type: 'lostRange',",
    replace: "void ({ type: 'lostRange',",
    options: asynchronous,
    breaks: 'a former primary reports what is lost',
  },
  {
    name: 'reports an entry as lost that stays',
    file: 'services/primary-backup/asynchronous.ts',
    find: 'from: end + 1',
    replace: 'from: end',
    options: asynchronous,
    breaks: 'a lost range is exact',
  },
  {
    name: 'keeps what it has applied and lost',
    file: 'services/primary-backup/asynchronous.ts',
    find: 'state.applying > end && ',
    replace: 'false && ',
    options: asynchronous,
    breaks: 'no state machine keeps what is lost',
  },
];

function mutantOf({ name, file, find, replace }: Bug): Mutant {
  const suite = 'test/tools/testing/explorer/primary-backup.long.test.ts';
  return { name: `explored primary - ${name}`, suite, file, find, replace };
}

describe.runIf(isThorough)('planted primary-backup bugs', () => {
  it.each(bugs)('finds a member that $name', async (bug) => {
    onTestFinished(() => removeMutant(mutantOf(bug)));
    const { create } = (await import(
      `${plant(mutantOf(bug))}services/primary-backup/machine.ts`
    )) as ExploredPrimaryBackup;
    const { violation } = exploreMachines(
      primaryBackup({ ...bug.options, module: { ...primaryBackupModule, create } }),
    );
    expect(violation?.name).toBe(bug.breaks);
  });
});
