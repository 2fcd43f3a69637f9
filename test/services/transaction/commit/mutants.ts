import type { Mutant } from '../../../support/mutants.ts';

const folder = 'services/transaction/commit';
const explorer = 'test/services/transaction/commit/explorer.test.ts';
const twoPhase = 'test/services/transaction/commit/two-phase.test.ts';
const threePhase = 'test/services/transaction/commit/three-phase.test.ts';
const machine = 'test/services/transaction/commit/machine.test.ts';
const cost = 'test/services/transaction/commit/cost.test.ts';
const decisions = 'test/services/transaction/commit/decisions.test.ts';

/** Mutants for the commit protocols. */
export const commitMutants: readonly Mutant[] = [
  {
    name: 'a participant votes yes without logging its vote',
    suite: twoPhase,
    file: `${folder}/two-phase/participant.ts`,
    find: "      this.effects.write({ type: 'prepared', transaction, attempt, coordinator, participants });\n",
    replace: '',
  },
  {
    name: 'a coordinator commits though not all have voted',
    suite: explorer,
    file: `${folder}/two-phase/coordinator.ts`,
    find: 'if (entry.waiting.length === 0) this.#commit(transaction, entry);',
    replace: 'this.#commit(transaction, entry);',
  },
  {
    name: 'a coordinator forgets a commit after the first acknowledgement',
    suite: twoPhase,
    file: `${folder}/two-phase/coordinator.ts`,
    find: '    if (entry.waiting.length > 0) return;\n',
    replace: '',
  },
  {
    name: 'a coordinator does not log its commit decision',
    suite: explorer,
    file: `${folder}/two-phase/coordinator.ts`,
    find: "      this.effects.write({ type: 'decided', transaction, attempt, participants: prepared });\n",
    replace: '',
  },
  {
    name: 'a coordinator that takes part commits before its decision is durable',
    suite: machine,
    file: `${folder}/two-phase/participant.ts`,
    find: "if (isLocalDecision && decision === 'committed') this.effects.output(output);",
    replace: "if (isLocalDecision && decision === 'aborted') this.effects.output(output);",
  },
  {
    name: 'a participant that may have voted read-only tells peers to abort',
    suite: twoPhase,
    file: `${folder}/two-phase/participant.ts`,
    find: '!this.state.votesReadOnly && decisions === null',
    replace: 'decisions === null',
  },
  {
    name: 'a participant refuses while the coordinator is only slow',
    suite: twoPhase,
    file: `${folder}/two-phase/participant.ts`,
    find: 'rounds < maxRounds ? [] : ',
    replace: '',
  },
  {
    name: 'a participant applies the decision of another attempt',
    suite: machine,
    file: `${folder}/two-phase/participant.ts`,
    find: '    if (entry.attempt !== attempt) return;\n',
    replace: '',
  },
  {
    name: 'a heuristic outcome is not reported',
    suite: twoPhase,
    file: `${folder}/two-phase/coordinator.ts`,
    find: 'if (heuristic !== null) {',
    replace: 'if (heuristic === decision) {',
  },
  {
    name: 'a read-only participant is sent the decision',
    suite: cost,
    file: `${folder}/two-phase/coordinator.ts`,
    find: "if (vote === 'yes') entry.prepared",
    replace: "if (vote !== 'no') entry.prepared",
  },
  {
    name: 'a participant is sent the decision although an operator settled it the other way',
    suite: 'test/services/transaction/commit/settlements.test.ts',
    file: `${folder}/resource.ts`,
    find: 'settlement?.settled ?? decision',
    replace: 'decision',
  },
  {
    name: 'the last record of a decision counts, not the first',
    suite: decisions,
    file: `${folder}/replicated-decisions.ts`,
    find: '    if (existing !== undefined) return existing;\n',
    replace: '',
  },
  {
    name: 'three-phase commit lets quorums be too small',
    suite: threePhase,
    file: `${folder}/three-phase/options.ts`,
    find: 'commit + abort > participants && ',
    replace: '',
  },
  {
    name: 'a participant of three-phase commit accepts both pre-commit and pre-abort',
    suite: machine,
    file: `${folder}/three-phase/participant.ts`,
    find: "if (entry.phase !== 'prepared') return;",
    replace: 'if (isDecided(entry.phase)) return;',
  },
  {
    name: 'a checkpoint omits prepared transactions',
    suite: 'test/services/transaction/commit/journal.system.test.ts',
    file: 'services/transaction/commit/two-phase/state.ts',
    find: "if (phase === 'prepared') yield { type: 'prepared',",
    replace: "if (phase === 'preparing') yield { type: 'prepared',",
  },
  {
    name: 'a checkpoint omits operator settlements',
    suite: 'test/services/transaction/commit/journal.test.ts',
    file: 'services/transaction/commit/journal.ts',
    find: 'of this.settlements.all)',
    replace: 'of this.settlements.all.slice(1))',
  },
  {
    name: 'a call to a participant that fails with `closed` is not retried',
    suite: 'test/services/transaction/commit/node.test.ts',
    file: 'services/transaction/commit/background-retries.ts',
    find: 'throw wrapError(description, cause);',
    replace: 'throw cause;',
  },
  {
    name: 'a checkpoint omits settlements whose decision has arrived',
    suite: 'test/services/transaction/commit/journal.test.ts',
    file: 'services/transaction/commit/journal.ts',
    find: 'of this.settlements.all)',
    replace: 'of this.settlements.all.filter(({ decided }) => decided === null))',
  },
  {
    name: 'a participant of three-phase commit votes on a transaction that it has committed',
    suite: 'test/services/transaction/commit/three-phase.test.ts',
    file: 'services/transaction/commit/three-phase/participant.ts',
    find: 'if (wasCommitted(this.state, transaction))',
    replace: 'if (false)',
  },
  {
    name: 'keeps unfinished decisions that a snapshot does not have',
    suite: 'test/services/transaction/commit/decisions.test.ts',
    file: 'services/transaction/commit/replicated-decisions.ts',
    find: 'this.#unacknowledgedCommits.clear();',
    replace: '',
  },
  {
    name: 'forgets a commit when another coordinator reports it as settled',
    suite: 'test/services/transaction/commit/machine.test.ts',
    file: 'services/transaction/commit/two-phase/participant.ts',
    find: '!entry.isEnding && entry.coordinator === from',
    replace: '!entry.isEnding',
  },
  {
    name: 'the decision log commits before the vote of the coordinator is durable',
    suite: 'test/services/transaction/commit/decision-log-explorer.test.ts',
    file: `${folder}/two-phase/coordinator.ts`,
    find: "this.effects.output({ type: 'record',",
    replace: "this.effects.outputImmediately({ type: 'record',",
  },
];
