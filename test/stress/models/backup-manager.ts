import { always, sometimes, type Model } from '../../../src/entries/testing.ts';

type ResourceManager = 'working' | 'prepared' | 'committed' | 'aborted' | 'failed';
/** A transaction manager's next step: it chooses, acts, and may then fail, which hides its decision. */
type Step = 'choose' | 'commit' | 'abort' | 'fail' | 'done';

/** A state of {@link backupManager}. */
export interface BackupManagerState {
  readonly managers: readonly ResourceManager[];
  /** Whether each resource manager has terminated. */
  readonly done: readonly boolean[];
  readonly decision: 'none' | 'commit' | 'abort' | 'hidden';
  readonly first: Step;
  readonly backup: Step;
}

/**
 * Two-phase commit with a second transaction manager that takes over when the first one fails: Demirbas's module
 * 2PCwithBTM. At most one resource manager fails, and both transaction managers see the state of every resource manager
 * instantly.
 */
export function backupManager(size: number): Model<BackupManagerState> {
  return {
    initial: [
      {
        managers: Array<ResourceManager>(size).fill('working'),
        done: Array<boolean>(size).fill(false),
        decision: 'none',
        first: 'choose',
        backup: 'choose',
      },
    ],
    next(state, to) {
      stepFirst(state, to);
      stepBackup(state, to);
      for (let i = 0; i < size; i++) stepResource(state, i, to);
      const isOver = state.first === 'done' && state.backup === 'done' && !state.done.includes(false);
      if (isOver) to('all is over', state);
    },
    properties: [
      always('all decide alike', ({ managers }) => !(managers.includes('aborted') && managers.includes('committed'))),
      sometimes('all commit', ({ managers }) => managers.every((manager) => manager === 'committed')),
    ],
  };
}

type AddTransition = (action: string, state: BackupManagerState) => void;

/**
 * Counts the ways to satisfy "for each resource manager, it is prepared or some manager has committed". The published
 * figures count each way as a transition.
 */
function reasonsToCommit({ managers }: BackupManagerState): number {
  const committed = managers.filter((manager) => manager === 'committed').length;
  return managers.reduce((ways, manager) => ways * (committed + Number(manager === 'prepared')), 1);
}

/** Counts the resource managers that justify an abort. The published figures count each as a transition. */
function reasonsToAbort({ managers }: BackupManagerState): number {
  if (managers.includes('committed')) return 0;
  return managers.filter((manager) => manager === 'aborted' || manager === 'failed').length;
}

function stepFirst(state: BackupManagerState, to: AddTransition): void {
  const { first } = state;
  if (first === 'choose') {
    for (let i = 0; i < reasonsToCommit(state); i++) to('the manager can commit', { ...state, first: 'commit' });
    for (let i = 0; i < reasonsToAbort(state); i++) to('the manager can abort', { ...state, first: 'abort' });
  }
  if (first === 'commit' || first === 'abort')
    to(`the manager decides: ${first}`, { ...state, decision: first, first: 'fail' });
  if (first === 'fail') to('the manager fails', { ...state, decision: 'hidden', first: 'done' });
}

function stepBackup(state: BackupManagerState, to: AddTransition): void {
  const { backup, decision } = state;
  if (backup === 'choose' && decision === 'hidden') {
    for (let i = 0; i < reasonsToCommit(state); i++) to('the backup can commit', { ...state, backup: 'commit' });
    for (let i = 0; i < reasonsToAbort(state); i++) to('the backup can abort', { ...state, backup: 'abort' });
  }
  if (backup === 'commit' || backup === 'abort') {
    to(`the backup decides: ${backup}`, { ...state, decision: backup, backup: 'done' });
  }
}

function stepResource(state: BackupManagerState, i: number, to: AddTransition): void {
  const { managers, done, decision } = state;
  if (done[i]) return;
  const manager = managers[i]!;
  const become = (next: ResourceManager): void =>
    to(`${i + 1}: ${next}`, { ...state, managers: managers.with(i, next) });
  if (manager !== 'working' && manager !== 'prepared')
    return to(`${i + 1} is over`, { ...state, done: done.with(i, true) });
  if (manager === 'working') become('prepared');
  if (decision === 'commit') become('committed');
  if (manager === 'working') become('aborted');
  if (decision === 'abort') become('aborted');
  become(managers.includes('failed') ? manager : 'failed');
}
