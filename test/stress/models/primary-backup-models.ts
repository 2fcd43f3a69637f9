import { exploreMachines } from '../../../src/entries/testing.ts';
import { primaryBackup, type PrimaryBackupModelOptions } from './primary-backup.ts';

const SIZES = { timeouts: 'time-outs', storeFaults: 'faults of the store' };

function sizedBy(size: keyof typeof SIZES, options: PrimaryBackupModelOptions) {
  return {
    sizeOf: SIZES[size],
    defaultSize: 1,
    maxSize: 5,
    run: (count: number, limits: Parameters<typeof exploreMachines>[1]) =>
      exploreMachines(primaryBackup({ ...options, [size]: count }), limits),
  };
}

const TAKES_OVER = 'another member takes over after an update is committed';
const GROWS = 'the set shrinks and grows again';
const IS_LATE = 'a write can land after its primary gave up on it';

/** The primary-backup models available to `npm run explore`. */
export const primaryBackupModels = {
  'primary-backup': sizedBy('timeouts', {
    members: 2,
    reviews: 2,
    storeFaults: 1,
    requests: ['update'],
    goals: [TAKES_OVER, GROWS, IS_LATE],
  }),
  'primary-backup-reads': sizedBy('timeouts', {
    members: 2,
    reviews: 2,
    requests: ['update', 'read'],
    goals: [GROWS, 'a read waits at a primary that was replaced'],
  }),
  'primary-backup-crash': sizedBy('timeouts', { members: 2, reviews: 1, storeFaults: 1, crashes: 1, goals: [IS_LATE] }),
  'primary-backup-three': sizedBy('timeouts', {
    members: 3,
    reviews: 1,
    goals: ['the set shrinks', 'two members are primaries at once'],
  }),
  'primary-backup-set': sizedBy('storeFaults', {
    members: 3,
    reviews: 2,
    requests: ['update'],
    goals: [GROWS, IS_LATE],
  }),
  'primary-backup-acks': sizedBy('timeouts', { members: 3, acks: 1, requests: ['update'], goals: [TAKES_OVER] }),
  'primary-backup-members': sizedBy('storeFaults', {
    members: 3,
    acks: 1,
    reviews: 2,
    requests: ['remove', 'add'],
    goals: [GROWS, IS_LATE],
  }),
  'primary-backup-async': sizedBy('timeouts', {
    members: 2,
    acks: 0,
    reviews: 1,
    crashes: 1,
    requests: ['update', 'update'],
    goals: ['a loss is reported', 'a former primary must rewind'],
  }),
};
