import type { Mutant } from '../../support/mutants.ts';

const machine = 'test/paxos/single-decree/machine.test.ts';
const roles = 'test/paxos/single-decree/roles.test.ts';
const admission = 'test/paxos/single-decree/admission.test.ts';
const node = 'test/paxos/single-decree/node.test.ts';
const explorer = 'test/paxos/single-decree/explorer.system.test.ts';

/** Bugs that implementations of Paxos have had. The first two must be found by the explorer, not by luck. */
export const paxosMutants: readonly Mutant[] = [
  {
    name: 'Paxos proposes the accepted value of the lowest ballot',
    suite: explorer,
    file: 'paxos/single-decree/proposer.ts',
    find: 'compareBallots(accepted.ballot, highest.ballot) > 0',
    replace: 'compareBallots(accepted.ballot, highest.ballot) < 0',
  },
  {
    name: 'Paxos accepts without raising the promise',
    suite: explorer,
    file: 'paxos/single-decree/acceptor.ts',
    find: 'return { promised: proposal.ballot, accepted: proposal };',
    replace: 'return { promised: acceptor.promised, accepted: proposal };',
  },
  {
    name: 'Paxos proposes its own value though another one may be chosen',
    suite: explorer,
    file: 'paxos/single-decree/rules.ts',
    find: 'rules.valueToKeep(attempt.promises) ?? state.wanted!',
    replace: 'state.wanted!',
  },
  {
    name: 'Paxos counts a promise for a later ballot than it was given for',
    suite: explorer,
    file: 'paxos/single-decree/rules.ts',
    find: 'if (attempt === null || attempt.value !== null || compareBallots(promised.ballot, attempt.ballot) !== 0) return;',
    replace: 'if (attempt === null || attempt.value !== null) return;',
  },
  {
    name: 'Paxos adds up acceptances of several ballots',
    suite: machine,
    file: 'paxos/single-decree/learner.ts',
    find: 'acceptors.filter((acceptor) => compareBallots(acceptances[acceptor]!, ballot) === 0)',
    replace: 'acceptors.filter((acceptor) => ballot === null || acceptances[acceptor] !== null)',
  },
  {
    name: 'Paxos has ballots that do not name their proposer',
    suite: explorer,
    file: 'paxos/ballot.ts',
    find: 'return a.round - b.round || (a.proposer < b.proposer ? -1 : Number(a.proposer > b.proposer));',
    replace: 'return a.round - b.round;',
  },
  {
    name: 'Paxos reuses a ballot after a restart',
    suite: machine,
    file: 'paxos/single-decree/rules.ts',
    find: 'const ballot = ballotAbove(options.id, promised, state.attempt?.outbid ?? null);',
    replace: 'const ballot = ballotAbove(options.id, state.attempt?.ballot ?? null, state.attempt?.outbid ?? null);',
  },
  {
    name: 'Paxos accepts only in the ballot that it has promised',
    suite: roles,
    file: 'paxos/single-decree/acceptor.ts',
    find: 'if (compareBallots(proposal.ballot, acceptor.promised) < 0) return null;',
    replace: 'if (compareBallots(proposal.ballot, acceptor.promised) !== 0) return null;',
  },
  {
    name: 'Paxos answers before it has written',
    suite: machine,
    file: 'paxos/single-decree/context.ts',
    find: 'const after = paxos.state.writeCount;',
    replace: 'const after = 0;',
  },
  {
    name: 'Paxos reports its accepted value with the promised ballot',
    suite: roles,
    file: 'paxos/single-decree/acceptor.ts',
    find: 'return { promised: ballot, accepted: acceptor.accepted };',
    replace: 'return { promised: ballot, accepted: acceptor.accepted && { ...acceptor.accepted, ballot } };',
  },
  {
    name: 'Paxos forgets in which ballot it has accepted when it restarts',
    suite: machine,
    file: 'paxos/single-decree/state.ts',
    find: 'accept(state.acceptor, { ballot: record.ballot, value: record.value })',
    replace: 'accept(state.acceptor, { ballot: state.acceptor.promised, value: record.value })',
  },
  {
    name: 'Paxos lets a node vote after it lost its journal',
    suite: admission,
    file: 'paxos/single-decree/admission.ts',
    find: 'othersOf(options).every((other) => state.introductions[other] === true)',
    replace: 'othersOf(options).some((other) => state.introductions[other] !== undefined)',
  },
  {
    name: 'Paxos lets a node vote when only some peers have confirmed its journal',
    suite: admission,
    file: 'paxos/single-decree/admission.ts',
    find: 'othersOf(options).every((other) => state.introductions[other] === true)',
    replace: 'othersOf(options).some((other) => state.introductions[other] === true)',
  },
  {
    name: 'Paxos reports a proposal as failed although acceptors may have received it',
    suite: node,
    file: 'paxos/single-decree/node.ts',
    find: 'this.#state.attempts === 0',
    replace: 'this.#state.attempt === null',
  },
  {
    name: 'Paxos proposes its accepted value while the original proposer is still active',
    suite: machine,
    file: 'paxos/single-decree/rules.ts',
    find: '  state.timers.inquiry = now + options.inquiryMs; // a proposer is active, so do not compete yet\n',
    replace: '',
  },
  {
    name: 'Paxos retries above the last refusal, not the highest',
    suite: machine,
    file: 'paxos/single-decree/rules.ts',
    find: 'if (compareBallots(promised, attempt.outbid) > 0) attempt.outbid = promised;',
    replace: 'attempt.outbid = promised;',
  },
  {
    name: 'Paxos announces a journal identity before it is durable',
    suite: node,
    file: 'paxos/single-decree/node.ts',
    find: 'await journal.append([',
    replace: 'void journal.append([',
  },
  {
    name: 'Paxos leaves a timer behind when a node stops',
    suite: node,
    file: 'paxos/single-decree/node.ts',
    find: '      cancel();\n',
    replace: '',
  },
  {
    name: 'Paxos leaks the proposal timer when a node closes',
    suite: node,
    file: 'paxos/single-decree/node.ts',
    find: '    this.#proposals.close();\n',
    replace: '',
  },
  {
    name: 'Competing Paxos proposers back off for the same delay',
    suite: machine,
    file: 'paxos/single-decree/rules.ts',
    find: 'nextRandom(state.random) * attemptTimeoutMs(paxos)',
    replace: '0.5 * attemptTimeoutMs(paxos)',
  },
  {
    name: 'Fast Paxos uses classic quorums in the fast round',
    suite: explorer,
    file: 'paxos/fast-paxos/machine.ts',
    find: 'acceptors: (ballot) => (ballot === null ? fast : classic),',
    replace: 'acceptors: () => classic,',
  },
  {
    name: 'Fast Paxos keeps whichever value of the fast round it sees first',
    suite: 'test/paxos/fast-paxos/rules.test.ts',
    file: 'paxos/fast-paxos/rules.ts',
    find: 'return votes.find(([, value]) => mayBeChosen(value))?.[1] ?? null;',
    replace: 'return first[1];',
  },
];
