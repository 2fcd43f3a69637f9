import { messagePackCodec } from '../../../../src/entries/codec.ts';
import { NOTHING } from '../../../../src/entries/core.ts';
import * as raft from '../../../../src/entries/raft.ts';
import * as zab from '../../../../src/entries/zab.ts';
import type { LeaderLogCommand, LeaderLogOutput } from '../../../../src/raft/leader-log/commands.ts';
import type { LeaderLogMachine } from '../../../../src/raft/leader-log/machine.ts';
import type { LeaderLogState } from '../../../../src/raft/leader-log/state.ts';
import { raftMessage } from '../raft-messages.ts';
import type { Random } from '../random.ts';
import { tryDecode, ensure, type Target } from '../target.ts';
import { mutateValue } from '../values.ts';
import { zabMessage } from '../zab-messages.ts';

const codec = messagePackCodec();
const OPTIONS = { id: 'a', seed: 1, electionTimeoutMs: 100, heartbeatIntervalMs: 10 };
const VOTERS = ['a', 'b', 'c'].map((id) => ({ id, address: null }));

/** The protocol-specific parts of a fuzz run. */
interface Protocol {
  readonly message: (random: Random, count: () => number) => unknown;
  readonly parse: (value: unknown) => unknown;
  readonly start: () => Machine;
}

type Machine = LeaderLogMachine<unknown, LeaderLogCommand, LeaderLogOutput, LeaderLogState>;

export const raftMachine = machineTarget('raft-machine', {
  message: raftMessage,
  parse: raft.parseMessage,
  start: () => raft.create(OPTIONS, bootstrap(raft.initialState(OPTIONS))),
});

export const zabMachine = machineTarget('zab-machine', {
  message: zabMessage,
  parse: zab.parseMessage,
  start: () => zab.create(OPTIONS, bootstrap(zab.initialState(OPTIONS))),
});

function bootstrap<State extends LeaderLogState>(state: State): State {
  raft.replay(state, { type: 'configuration', index: 1, term: 1, data: raft.configurationOf(VOTERS) });
  return state;
}

/**
 * Fuzzes one server of a three-server cluster with forged messages. Each step is `[from, message]` or a delay in
 * milliseconds.
 */
function machineTarget(name: string, protocol: Protocol): Target {
  return {
    name,
    valid: (random) => codec.encode(script(random, protocol)),
    generate: (random) => codec.encode(mutateValue(random, script(random, protocol))),
    check(input) {
      const result = tryDecode(() => codec.decode(input));
      if (result === undefined || !Array.isArray(result.value)) return 'rejected';
      const run = new ForgedRun(protocol);
      let accepted = 0;
      for (const step of result.value as readonly unknown[]) if (run.step(step)) accepted++;
      return accepted > 0 ? 'accepted' : 'rejected';
    },
  };
}

function script(random: Random, { message }: Protocol): unknown[] {
  const small = (): number => (random.oneIn(12) ? Math.min(random.count(), 2 ** 40) : random.below(6));
  const sender = (): string => (random.oneIn(4) ? random.name() : random.pick(['b', 'c']));
  return random.list(12, () => (random.oneIn(4) ? random.below(300) : [sender(), message(random, small)]));
}

/** Drives a server whose disk, snapshots and state machine respond instantly. */
class ForgedRun {
  readonly #machine: Machine;
  readonly #parse: Protocol['parse'];
  #now = 0;
  #written = 0;

  constructor({ start, parse }: Protocol) {
    this.#machine = start();
    this.#parse = parse;
    this.#input({ type: 'wake' });
  }

  /** Runs one step, and returns whether it was a valid message. */
  step(step: unknown): boolean {
    if (typeof step === 'number') {
      this.#now += Math.min(Math.abs(step), 1000);
      if (this.#machine.wakeAt <= this.#now) this.#input({ type: 'wake' });
      return false;
    }
    const [from, value] = Array.isArray(step) ? (step as unknown[]) : [];
    const message = this.#parse(value);
    if (typeof from !== 'string' || message === undefined) return false;
    this.#input({ type: 'message', from, message });
    return true;
  }

  #input(input: Parameters<Machine['step']>[0]): void {
    const { currentTerm, commitIndex } = this.#machine.state();
    this.#machine.step(input, this.#now);
    for (let turns = 0; ; turns++) {
      ensure(turns < 1000, 'it does not come to rest');
      const effects = this.#machine.take();
      if (effects === NOTHING) break;
      this.#written += effects.writes.length;
      if (effects.writes.length > 0) this.#machine.step({ type: 'stored', upTo: this.#written }, this.#now);
      for (const { output } of effects.outputs) this.#answer(output);
    }
    ensureState(this.#machine.state(), currentTerm, commitIndex);
  }

  #answer(output: ReturnType<Machine['take']>['outputs'][number]['output']): void {
    const command = (command: Parameters<Machine['step']>[0] & { type: 'command' }): void =>
      this.#machine.step(command, this.#now);
    if (output.type === 'apply') {
      command({ type: 'command', command: { type: 'applied', index: output.entries.at(-1)!.index } });
    } else if (output.type === 'receiveSnapshot') {
      const { index, offset, data, done } = output;
      command({ type: 'command', command: { type: 'snapshotReceived', index, offset: offset + data.length } });
      if (done) command({ type: 'command', command: { type: 'installed', index } });
    }
  }
}

function ensureState(state: LeaderLogState, termBefore: number, commitBefore: number): void {
  const { currentTerm, commitIndex, lastApplied, log, votes, role, configurations } = state;
  ensure(
    currentTerm >= termBefore && Number.isSafeInteger(currentTerm),
    `the term went from ${termBefore} to ${currentTerm}`,
  );
  ensure(commitIndex >= commitBefore, `the commit index went from ${commitBefore} to ${commitIndex}`);
  ensure(commitIndex <= log.lastIndex, `committed up to ${commitIndex} of a log that ends at ${log.lastIndex}`);
  ensure(lastApplied <= commitIndex, `applied up to ${lastApplied} and committed up to ${commitIndex}`);
  ensure(
    log.entries.every(({ index }, i) => index === log.lastIndex - log.entries.length + 1 + i),
    'the log has a gap',
  );
  const { index = 0, configuration = raft.configurationOf([]) } = configurations.at(-1) ?? {};
  const voters = [...configuration.voters, ...configuration.outgoing].map(({ id }) => id);
  ensure(
    Object.keys(votes).every((id) => id === 'a' || voters.includes(id)), // a non-voter may keep its own vote, which is not counted
    `votes of ${Object.keys(votes).join(' ')} are kept`,
  );
  if (role === 'leader')
    ensure(voters.includes('a') || index > commitIndex, 'it leads though its removal is committed');
}
