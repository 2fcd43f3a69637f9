import type { Mutant } from '../support/mutants.ts';

/** Bugs that simulations and the explorer found in this machine, reintroduced as mutants. */
export const overlapMutants: readonly Mutant[] = [
  {
    name: 'a server removed by an uncommitted configuration does not campaign',
    suite: 'test/raft/overlapping-changes.test.ts',
    file: 'raft/leader-log/roles.ts',
    find: ' || voterIdsIn(configurationBefore(server.state)).includes(server.options.id)',
    replace: '',
  },
  {
    name: 'a server that knows of its removal campaigns',
    suite: 'test/raft/overlapping-changes.test.ts',
    file: 'raft/leader-log/state.ts',
    find: 'const isUncommitted = configurationIndex(state) > state.commitIndex;',
    replace: 'const isUncommitted = configurationIndex(state) >= state.commitIndex;',
  },
  {
    name: 'a checkpoint claims entries that an earlier checkpoint discarded',
    suite: 'test/raft/overlapping-changes.test.ts',
    file: 'raft/leader-log/applying.ts',
    find: 'Math.max(firstIndex, state.log.firstIndex)',
    replace: 'firstIndex',
  },
  {
    name: 'a second checkpoint at the same index is ignored',
    suite: 'test/raft/overlapping-changes.test.ts',
    file: 'raft/leader-log/applying.ts',
    find: 'if (index < state.log.snapshotIndex || termAt(state.log, index) === undefined) return;\n  const configuration',
    replace:
      'if (index <= state.log.snapshotIndex || termAt(state.log, index) === undefined) return;\n  const configuration',
  },
  {
    name: 'the introduction of an initial member that is now a learner is ignored',
    suite: 'test/raft/overlapping-changes.test.ts',
    file: 'raft/leader-log/admission.ts',
    find: 'if (!memberIds(server).includes(from)) return;',
    replace: 'if (!voterIds(server).includes(from)) return;',
  },
  {
    name: 'a former journal is released by a leader that has been replaced',
    suite: 'test/raft/release.test.ts',
    file: 'raft/leader-log/admission.ts',
    find: 'isConfirmed && ',
    replace: '',
  },
  {
    name: 'the journal of a learner is released while its acknowledgements count',
    suite: 'test/host/log/rejoin.system.test.ts',
    file: 'raft/leader-log/admission.ts',
    find: 'peerOf(server, id)?.matchIndex === 0',
    replace: 'true',
  },
  {
    name: 'introductions from non-members are accepted',
    suite: 'test/raft/overlapping-changes.test.ts',
    file: 'raft/leader-log/admission.ts',
    find: 'if (!memberIds(server).includes(from)) return;',
    replace: '',
  },
  {
    name: 'a log whose commands were all truncated does not count as new',
    suite: 'test/raft/first-command.test.ts',
    file: 'raft/leader-log/log.ts',
    find: '  if (log.commandsFrom! >= index) log.commandsFrom = 0;\n',
    replace: '',
  },
  {
    name: 'every new leader appends the first command again',
    suite: 'test/raft/first-command.test.ts',
    file: 'raft/leader-log/leader.ts',
    find: 'state.firstCommand && neverHadCommands(state.log)',
    replace: 'state.firstCommand',
  },
];
