import type { Mutant } from '../../../support/mutants.ts';

const folder = 'services/transaction/paxos-commit';
const roles = 'test/services/transaction/paxos-commit/roles.test.ts';
const machine = 'test/services/transaction/paxos-commit/machine.test.ts';
const explorer = 'test/services/transaction/paxos-commit/explorer.system.test.ts';
const costs = 'test/services/transaction/paxos-commit/costs.test.ts';

/**
 * Bugs that implementations of Paxos and of commit protocols have had. The first three must be found by the explorer,
 * not by luck.
 */
export const paxosCommitMutants: readonly Mutant[] = [
  {
    name: 'Paxos Commit aborts for a silent participant though an acceptor has its vote',
    suite: explorer,
    file: `${folder}/leader.ts`,
    find: "voted.find(({ votes }) => votes[i] !== null)?.votes[i] ?? 'no'",
    replace: "'no' as Vote",
  },
  {
    name: 'Paxos Commit decides after only one acceptor has accepted',
    suite: explorer,
    file: `${folder}/leader.ts`,
    find: 'if (!hasQuorum(pc, tx, attempt.acceptors)) return;',
    replace: '',
  },
  {
    name: 'Paxos Commit accepts votes after it has promised a ballot',
    suite: explorer,
    file: `${folder}/acceptor.ts`,
    find: 'tx === null || tx.promised !== null || index === -1',
    replace: 'tx === null || tx.accepted.ballot !== null || index === -1',
  },
  {
    name: 'Paxos Commit forgets a transaction before all participants have finished',
    suite: machine,
    file: `${folder}/ending.ts`,
    find: 'if (unacknowledged === null || unacknowledged.length > 0 || hasLocalWork(tx)) return;',
    replace: 'if (unacknowledged === null || hasLocalWork(tx)) return;',
  },
  {
    name: 'Paxos Commit proposes the votes of the lowest ballot',
    suite: roles,
    file: `${folder}/leader.ts`,
    find: 'compareBallots(b.ballot, a.ballot) > 0 ? b : a',
    replace: 'compareBallots(b.ballot, a.ballot) < 0 ? b : a',
  },
  {
    name: 'Paxos Commit accepts without raising the promise',
    suite: roles,
    file: `${folder}/acceptor.ts`,
    find: '  tx.promised = ballot;\n  tx.accepted = { ballot, votes };',
    replace: '  tx.accepted = { ballot, votes };',
  },
  {
    name: 'Paxos Commit counts answers to another ballot',
    suite: roles,
    file: `${folder}/leader.ts`,
    find: 'if (attempt === null || compareBallots(attempt.ballot, ballot) !== 0) return null;',
    replace: 'if (attempt === null) return null;',
  },
  {
    name: 'Paxos Commit counts an acceptor twice',
    suite: roles,
    file: `${folder}/leader.ts`,
    find: 'attempt === null || attempt.acceptors.includes(from)',
    replace: 'attempt === null',
  },
  {
    name: 'Paxos Commit counts nodes that are not acceptors',
    suite: roles,
    file: `${folder}/leader.ts`,
    find: 'return options.acceptors.includes(from) ? attempt : null;',
    replace: 'return options.acceptors.length > 0 ? attempt : null;',
  },
  {
    name: 'Paxos Commit uses a ballot again after a restart',
    suite: roles,
    file: `${folder}/leader.ts`,
    find: '  persistPromise(pc, tx, ballot);\n',
    replace: '',
  },
  {
    name: 'Paxos Commit answers before it has written',
    suite: roles,
    file: `${folder}/context.ts`,
    find: 'const after = pc.state.writeCount;',
    replace: 'const after = 0;',
  },
  {
    name: 'Paxos Commit acknowledges an outcome before it is durable',
    suite: roles,
    file: `${folder}/ending.ts`,
    find: "return sendDurably(pc, from, { type: 'ended'",
    replace: "return sendImmediately(pc, from, { type: 'ended'",
  },
  {
    name: 'Paxos Commit has a participant vote again after a restart',
    suite: roles,
    file: `${folder}/state.ts`,
    find: '    tx.vote = record.vote;\n',
    replace: '',
  },
  {
    name: 'Paxos Commit mixes up two transactions with the same id',
    suite: roles,
    file: `${folder}/context.ts`,
    find: 'return haveSameParticipants(tx.roles, roles) ? tx : undefined;',
    replace: 'return tx;',
  },
  {
    name: 'Paxos Commit has acceptors answer for each participant',
    suite: costs,
    file: `${folder}/acceptor.ts`,
    find: 'return !votes.includes(null);',
    replace: 'return votes.length > 0;',
  },
  {
    name: 'Paxos Commit sends the votes to all acceptors at first',
    suite: costs,
    file: `${folder}/leader.ts`,
    find: '.slice(0, majoritySize(acceptors.length))',
    replace: '',
  },
  {
    name: "Paxos Commit forgets the leader's commits in a crash",
    suite: machine,
    file: `${folder}/ending.ts`,
    find: "if (vote === null && (roles.leader !== pc.id || decision === 'aborted')) return;",
    replace: 'if (vote === null) return;',
  },
  {
    name: 'Paxos Commit forgets a transaction before its leader has received the decision',
    suite: machine,
    file: `${folder}/ending.ts`,
    find: 'new Set([...participants.filter((id) => !done.includes(id)), leader])',
    replace: 'new Set(participants.filter((id) => !done.includes(id)))',
  },
  {
    name: 'Paxos Commit waits for a leader that is gone',
    suite: machine,
    file: `${folder}/machine.ts`,
    find: 'else if (decision === null) beginBallot(pc, tx);',
    replace: 'else if (decision === null) resetTakeoverTimer(pc, tx);',
  },
  {
    name: 'Paxos Commit exceeds maxTransactions',
    suite: machine,
    file: `${folder}/context.ts`,
    find: '  if (pc.state.openCount >= pc.options.maxTransactions) return undefined;\n',
    replace: '',
  },
  {
    name: 'Paxos Commit keeps prepared work for which the participant never voted',
    suite: machine,
    file: `${folder}/participant.ts`,
    find: "if (tx.vote === null) learnDecision(pc, tx, 'aborted');",
    replace: "if (tx.vote === 'no') learnDecision(pc, tx, 'aborted');",
  },
];
