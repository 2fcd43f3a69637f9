import type { Mutant } from '../../support/mutants.ts';

type Row = readonly [name: string, find: string, replace: string];

function planted(file: string, suite: string, rows: readonly Row[]): Mutant[] {
  const where = { file: `replication/${file}.ts`, suite: `test/replication/zab/${suite}.test.ts` };
  return rows.map(([name, find, replace]) => ({ name, ...where, find, replace }));
}

const LOG = 'consensus/leader-log';

/**
 * Bugs that ZooKeeper has had. Our log has no separate epoch file, cache of commits or bare truncation: where a name
 * says "like", the bug cannot be written here as it was, and this is its nearest relative.
 */
const zooKeeperBugs: readonly Mutant[] = [
  ...planted('zab/discovery', 'discovery', [
    [
      'ZOOKEEPER-335: does not store the new epoch',
      'if (state.currentTerm !== epoch || state.votedFor !== to) turn.hardStateChanged = true;',
      '',
    ],
    [
      'ZOOKEEPER-1343: proposes an epoch that a follower has promised already',
      'promise(zab, greatestEpoch + 1,',
      'promise(zab, Math.max(greatestEpoch, zab.state.currentTerm + 1),',
    ],
    [
      'ZOOKEEPER-2959: counts learners in discovery',
      "  if (!voterIds(zab).includes(from)) return;\n  if (role === 'elected') recordEpoch(zab, from, acceptedEpoch);",
      "  if (role === 'elected' && !voterIds(zab).includes(from)) proposeEpoch(zab, acceptedEpoch, false);\n  else if (role === 'elected') recordEpoch(zab, from, acceptedEpoch);",
    ],
  ]),
  ...planted('zab/state', 'synchronisation', [
    [
      'like ZOOKEEPER-4643: claims an epoch before it has the history',
      '{ state: { log } }: Zab): Zxid {\n  return { epoch: lastTerm(log),',
      '{ state: { log, currentTerm } }: Zab): Zxid {\n  return { epoch: currentTerm,',
    ],
  ]),
  ...planted(`${LOG}/follower`, 'synchronisation', [
    [
      'ZOOKEEPER-3911: acknowledges NEWLEADER before the history is durable',
      'reply, durableAfter(state, matchIndex));',
      'reply);',
    ],
    [
      'like ZOOKEEPER-4785: mistakes writes of a truncated history for writes of the new history',
      '    dropUnstoredFrom(state, index);\n',
      '',
    ],
    [
      'like ZOOKEEPER-4394: commits a proposal that it does not have',
      'Math.min(message.leaderCommit, lastNew)',
      'message.leaderCommit',
    ],
    [
      'like ZOOKEEPER-4925: accepts entries after a gap',
      'if (!containsEntry(state,',
      'if (message.prevLogIndex <= state.log.lastIndex && !containsEntry(state,',
    ],
    [
      'like ZOOKEEPER-3642: accepts a DIFF while a snapshot is incomplete',
      'if (state.install?.finishing === true) {',
      'if (false) {',
    ],
  ]),
  ...planted(`${LOG}/snapshot-receiving`, 'synchronisation', [
    [
      'like ZOOKEEPER-4646: acknowledges a snapshot by a log that is not durable',
      'installed ? durableAfter(state, lastIncludedIndex) : 0',
      '0',
    ],
    [
      'ZOOKEEPER-2872: acknowledges a snapshot before it is durable',
      'replyToLeader(server, install, false);',
      'replyToLeader(server, install, install.finishing);',
    ],
    [
      'like ZOOKEEPER-3642: treats the tail of a snapshot as the whole snapshot',
      'if (message.offset !== install.offset) return',
      'if (false) return',
    ],
  ]),
  ...planted(`${LOG}/replication`, 'synchronisation', [
    [
      'ZOOKEEPER-2418: a DIFF skips entries that are only on disk',
      'if (peer.nextIndex < firstIndexInMemory(log)) return readLog(server, peer);',
      'peer.nextIndex = Math.max(peer.nextIndex, firstIndexInMemory(log));',
    ],
  ]),
  ...planted(`${LOG}/state`, 'synchronisation', [
    [
      'like ZOOKEEPER-5094: a truncation does not outlive a restart',
      '  if (record.index <= log.lastIndex) truncateLog(state, record.index);\n',
      '',
    ],
  ]),
  ...planted(`${LOG}/applying`, 'synchronisation', [
    [
      'like ZOOKEEPER-2845: applies entries that a later leader truncates',
      '?? server.state.commitIndex;',
      '?? server.state.storedIndex;',
    ],
  ]),
];

const broadcastBugs: readonly Mutant[] = [
  ...planted(`${LOG}/replication`, 'synchronisation', [
    [
      'commits its history before a majority has NEWLEADER',
      ' || termAt(state.log, quorumIndex) !== state.currentTerm) return;',
      ') return;',
    ],
    [
      'counts its own NEWLEADER before it is durable',
      'reachedByQuorum(server, state.storedIndex,',
      'reachedByQuorum(server, state.log.lastIndex,',
    ],
  ]),
  ...planted(`${LOG}/replication`, 'synchronisation', [
    [
      'accepts an update from an earlier epoch',
      '  if (order.term !== state.currentTerm) return refuse(server, id);\n',
      '',
    ],
  ]),
  ...planted(`${LOG}/replication`, 'simulation.system', [
    [
      'accepts an update without its predecessor',
      '  if (order.after !== 0 && order.after !== state.lastInOrder) return refuse(server, id);\n',
      '',
    ],
    [
      'continues past an update that it refused under overload',
      'if (state.log.lastIndex > lastIndex) state.lastInOrder = id;',
      'state.lastInOrder = id;',
    ],
  ]),
];

const discoveryBugs: readonly Mutant[] = [
  ...planted('zab/discovery', 'simulation.system', [
    ['counts a follower that is ahead', '!isAhead(message, lastZxid(zab))', 'true'],
  ]),
  ...planted('zab/discovery', 'discovery', [
    [
      'uses the last reported epoch instead of the greatest',
      'Math.max(election.greatestEpoch, acceptedEpoch)',
      'acceptedEpoch',
    ],
    [
      'proposes an epoch before a majority has reported its epochs',
      "if (tallyVotes(zab) === 'won') proposeEpoch",
      'if (from !== zab.options.id) proposeEpoch',
    ],
    [
      'takes the epoch of a follower as its promise',
      '  state.votes = {};\n  state.election = { ...newElection(state.election.round), vote: ownVote',
      "  if (role === 'elected') state.votes = {};\n  state.election = { ...newElection(state.election.round), vote: ownVote",
    ],
    ['proposes an epoch above MAX_SAFE_INTEGER', 'if (greatestEpoch >= Number.MAX_SAFE_INTEGER) return;', ''],
    ['stays below the epoch of a latecomer', "role === 'prospective' && acceptedEpoch > currentTerm", 'false'],
    [
      'does not store to whom it has promised',
      'state.currentTerm !== epoch || state.votedFor !== to',
      'state.currentTerm !== epoch',
    ],
    ['promises an epoch twice', 'state.votedFor === null && state.leader === null', 'state.leader === null'],
    [
      'promises an epoch that has a leader',
      'state.votedFor === null && state.leader === null',
      'state.votedFor === null',
    ],
    ['promises an earlier epoch', '(newEpoch === state.currentTerm && state.votedFor', '(state.votedFor'],
    ['acknowledges an epoch that it has promised to another', ' || state.votedFor !== from) return', ') return'],
    ['acknowledges an earlier epoch of the same server', 'newEpoch !== state.currentTerm || ', ''],
    ['promises without knowing any members', '!mayVote(zab) || ', ''],
    [
      'promises to a history from before it joined',
      ' || endsBeforeJoin(zab, { lastLogTerm: epoch, lastLogIndex: index })',
      '',
    ],
    ['promises while a lease holds', '  if (leaderIsAlive(zab) && !isHandover) return;\n', ''],
    ['refuses a handover', 'leaderIsAlive(zab) && !isHandover', 'leaderIsAlive(zab)'],
    ['promises and keeps the duties of a leader', '    becomeFollower(zab, newEpoch, null);\n', ''],
    ['rejoins an election after its removal', 'if (state.timers.election !== Infinity) join', 'join'],
    [
      'answers with the history of the sender',
      "'ackEpoch', newEpoch, ...lastZxid(zab)",
      "'ackEpoch', newEpoch, epoch, index",
    ],
    ['accepts a promise in any role', "role !== 'prospective' || ", ''],
    ['counts the promise of another epoch', 'message.newEpoch !== currentTerm || ', ''],
    ['records promises from non-voters', 'currentTerm || !voterIds(zab).includes(from)', 'currentTerm'],
    ['leads without a majority', "if (result === 'won') becomeLeader", "if (result !== 'lost') becomeLeader"],
  ]),
];

const electionBugs: readonly Mutant[] = [
  ...planted('zab/state', 'election', [
    [
      'orders histories by their length alone',
      'a.epoch === b.epoch ? a.index > b.index : a.epoch > b.epoch',
      'a.index > b.index',
    ],
  ]),
  ...planted('zab/election', 'election', [
    ['prefers a greater id to a longer history', '!isAhead(b, a) && ', ''],
    ['starts an election as a learner', 'isEligible(zab) && ', ''],
    ['starts an election while its disk is stalled', '!diskStalled(zab) && ', ''],
    ['joins a round after its removal', ' && zab.state.timers.election !== Infinity', ''],
    ['abandons a live leader', 'leaderIsAlive(zab) || ', ''],
    ['answers votes as the leader', "state.role === 'leader' || ", ''],
    ['votes without knowing any members', ' || !mayVote(zab)', ''],
    ['keeps its tally for another vote', '{ [zab.options.id]: true }', '{ ...state.votes, [zab.options.id]: true }'],
    ['decides for a better vote when the wait for the old one ends', '  state.election.decideAt = Infinity;\n', ''],
    ['counts the votes of an earlier round', 'if (round < state.election.round) return', 'if (false) return'],
    ['does not advance to a later round', '  if (round > state.election.round) lookForLeader(zab, round);\n', ''],
    ['believes others about its own history', ' || leader === options.id;', ';'],
    ['records votes from non-voters', '  if (!voterIds(zab).includes(from)) return;\n', ''],
    ['counts any vote as its own', '||= leader === state.election.vote!.leader', '= true'],
    ['decides without a majority', "  if (tallyVotes(zab) !== 'won') return;\n", ''],
    [
      'restarts the finalize wait on every vote',
      'Math.min(state.election.decideAt, now + options.finalizeWaitMs)',
      'now + options.finalizeWaitMs',
    ],
    ['follows a winner that is behind', '  if (isAhead(lastZxid(zab), { epoch, index })) return;\n', ''],
    ['agrees as a learner to a history that is behind', '  if (isAhead(lastZxid(zab), message)) return;\n', ''],
  ]),
  ...planted('zab/election', 'partitions.system', [
    [
      'keeps electing a server that cannot receive messages',
      "state.role === 'joining' ? state.election.vote!.leader : null",
      'null',
    ],
    ['never leads as the only server that hears a majority', '  if (hasFailedTwice) return claimVictory(zab);\n', ''],
  ]),
];

/** Bugs in Zab, and in the log below it. Each must be found by a test of Zab. */
export const zabMutants: readonly Mutant[] = [...zooKeeperBugs, ...broadcastBugs, ...discoveryBugs, ...electionBugs];
