import type { Mutant } from '../../support/mutants.js';

/** What simulations and the explorer found in this machine, planted again. */
export const overlapMutants: readonly Mutant[] = [
  {
    name: 'a server that an open configuration removes does not campaign',
    suite: 'test/replication/raft/overlapping-changes.test.ts',
    file: 'replication/consensus/leader-log/roles.ts',
    find: ' || voterIdsIn(configurationBefore(server.state)).includes(server.options.id)',
    replace: '',
  },
  {
    name: 'a server that knows of its removal campaigns',
    suite: 'test/replication/raft/overlapping-changes.test.ts',
    file: 'replication/consensus/leader-log/state.ts',
    find: 'const open = configurationIndex(state) > state.commitIndex;',
    replace: 'const open = configurationIndex(state) >= state.commitIndex;',
  },
  {
    name: 'a checkpoint brings back what an earlier one has not kept',
    suite: 'test/replication/raft/overlapping-changes.test.ts',
    file: 'replication/consensus/leader-log/applying.ts',
    find: 'Math.max(firstIndex, state.log.firstIndex)',
    replace: 'firstIndex',
  },
  {
    name: 'a second checkpoint at the same index is not heard of',
    suite: 'test/replication/raft/overlapping-changes.test.ts',
    file: 'replication/consensus/leader-log/applying.ts',
    find: 'if (index < state.log.snapshotIndex || termAt(state.log, index) === undefined) return;\n  const configuration',
    replace:
      'if (index <= state.log.snapshotIndex || termAt(state.log, index) === undefined) return;\n  const configuration',
  },
  {
    name: 'a founding member that is a learner is not introduced',
    suite: 'test/replication/raft/overlapping-changes.test.ts',
    file: 'replication/consensus/leader-log/admission.ts',
    find: 'if (!memberIds(server).includes(from)) return;',
    replace: 'if (!voterIds(server).includes(from)) return;',
  },
  {
    name: 'a former journal is released by a leader that has been replaced',
    suite: 'test/replication/raft/release.test.ts',
    file: 'replication/consensus/leader-log/admission.ts',
    find: 'isConfirmed && ',
    replace: '',
  },
  {
    name: 'the journal of a learner is released while its acknowledgements count',
    suite: 'test/replication/log/rejoin.system.test.ts',
    file: 'replication/consensus/leader-log/admission.ts',
    find: 'peerOf(server, id)?.matchIndex === 0',
    replace: 'true',
  },
  {
    name: 'anybody is introduced',
    suite: 'test/replication/raft/overlapping-changes.test.ts',
    file: 'replication/consensus/leader-log/admission.ts',
    find: 'if (!memberIds(server).includes(from)) return;',
    replace: '',
  },
  {
    name: 'a log that lost its commands is not new',
    suite: 'test/replication/raft/first-command.test.ts',
    file: 'replication/consensus/leader-log/log.ts',
    find: '  if (log.commandsFrom! >= index) log.commandsFrom = 0;\n',
    replace: '',
  },
  {
    name: 'a log begins again with each leader',
    suite: 'test/replication/raft/first-command.test.ts',
    file: 'replication/consensus/leader-log/office.ts',
    find: 'state.firstCommand && isNew(state.log)',
    replace: 'state.firstCommand',
  },
  {
    name: 'a piece of a snapshot that was lost once delays all that are lost later',
    suite: 'test/replication/raft/snapshots.test.ts',
    file: 'replication/consensus/leader-log/snapshot-sending.ts',
    find: 'if (isQuick) snapshot.patienceMs = Math.max(server.options.electionTimeoutMs, snapshot.patienceMs / 2);',
    replace: '',
  },
];
