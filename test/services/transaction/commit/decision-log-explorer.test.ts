import { expect, it, vi } from 'vitest';
import { NOTHING, type Input } from '../../../../src/entries/core.ts';
import { exploreMachines } from '../../../../src/entries/testing.ts';
import {
  twoPhaseCommit,
  type AnyCommitProtocol,
  type CommitCommand,
  type DecisionRecord,
} from '../../../../src/entries/transaction/commit.ts';
import { commitMachines, type CommitModelOptions } from '../../../stress/models/commit-machines.ts';
import { budget } from '../../../support/budget.ts';

type LogMessage = DecisionRecord & { readonly type: 'record' | 'recorded' };
type LogState = { winner?: LogMessage };
type LogEffects = { write(record: LogMessage): void; send(to: string, message: LogMessage): void };

const decisions = { record: vi.fn(), forget: vi.fn(), unfinished: vi.fn() };
const inner: AnyCommitProtocol = twoPhaseCommit({
  retryMs: 1,
  prepareTimeoutMs: 1,
  decisions,
  coordinators: ['n1', 'n2'],
});

/** Models the decision log as the node `log`, which keeps the first record. Calls to the log become messages. */
const protocol: AnyCommitProtocol = {
  ...inner,
  replay(state, record) {
    if ((record as LogMessage).type === 'record') (state as LogState).winner = record as LogMessage;
    else inner.replay(state, record);
  },
  create(id, state) {
    const machine = inner.create(id, state);
    const [step, take] = [machine.step.bind(machine), machine.take.bind(machine)];
    return Object.assign(machine, {
      step(input: Input<unknown, CommitCommand>, now: number) {
        if (input.type !== 'message') return step(input, now);
        const message = input.message as LogMessage;
        if (input.from === 'log') return step({ type: 'command', command: { ...message, type: 'recorded' } }, now);
        if (id !== 'log') return step(input, now);
        const [log, effects] = [state as LogState, machine as unknown as LogEffects];
        if (log.winner === undefined) effects.write(message);
        log.winner ??= message;
        effects.send(
          input.from,
          log.winner.decision === 'committed' ? log.winner : { ...message, decision: 'aborted' },
        );
      },
      take() {
        const effects = take();
        if (effects === NOTHING) return effects;
        const calls = effects.outputs.filter(({ output }) => output.type === 'record');
        return {
          ...effects,
          outputs: effects.outputs.filter((output) => !calls.includes(output)),
          messages: [...effects.messages, ...calls.map(({ output, after }) => ({ to: 'log', message: output, after }))],
        };
      },
    });
  },
};

const explore = (options: CommitModelOptions, maxStates: number) => {
  const roles = { nodes: ['n1', 'n2', 'log'], participants: ['n1', 'n2'] };
  return exploreMachines(commitMachines(protocol, { ...roles, crashes: 1, network: {}, ...options }), { maxStates });
};

it('two-phase commit with a decision log is atomic when a crash loses unsynced writes', () => {
  expect(explore({ storage: 'later', losses: 1, mayFire: () => false }, 50_000)).toMatchObject({
    violation: null,
    complete: true,
  });
});

it('two-phase commit with a decision log is atomic with timeouts, a takeover and a retry', () => {
  expect(explore({ attempts: 2, network: { maxInFlight: 3 } }, budget(200, 100_000)).violation).toBeNull();
});
