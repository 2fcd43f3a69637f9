import { NOTHING, seedRandom, type Effects, type Input, type Machine, type NodeId } from '../../../src/entries/core.ts';
import type * as PrimaryBackup from '../../../src/entries/primary-backup.ts';
import type { Entry, LeaderLogRecord } from '../../../src/raft/leader-log/entry.ts';
import type { Office } from '../../../src/services/primary-backup/state.ts';
import { normalize } from './leader-log.ts';
import { STORE, type StoreAnswer, type StoreRequest } from './record-store.ts';

/*
 * Wraps a `PrimaryBackupMachine` for the explorer, doing the node's work: it forwards requests to the store and runs a
 * state machine. It also abstracts time: each deadline becomes a timer, and at each in-sync review any subset of
 * backups may appear caught up. Polls are not sent but treated as granted, because safety must not depend on them.
 */

/** The module under test: the sources, or a copy with a bug planted in it. */
export type ExploredPrimaryBackup = Pick<typeof PrimaryBackup, 'create' | 'initialState' | 'replay'>;

/** A message between members, or between a member and the store. */
export type HostMessage = PrimaryBackup.PrimaryBackupMessage | StoreRequest | StoreAnswer;

/**
 * An `update` appends its id to the primary's list and replicates the result, which is correct only under primary
 * order.
 */
export type HostCommand = PrimaryBackup.PrimaryBackupCommand | { readonly type: 'update'; readonly id: number };

/** A kind of event whose count is limited per run. */
export type Allowance = 'timeouts' | 'reviews';

/** The outputs that the history records. `ahead` reports entries that were applied before they were committed. */
export type HostOutput =
  | PrimaryBackup.PrimaryBackupOutput
  | { readonly type: 'spent'; readonly on: Allowance }
  | { readonly type: 'asked'; readonly id: number }
  | { readonly type: 'committed'; readonly epoch: number; readonly entries: readonly Entry[] }
  | { readonly type: 'ahead'; readonly isPrimary: boolean; readonly last: Entry };

/** Each incarnation first writes a `started` record, so that the next incarnation gets a new number. */
export type HostRecord = LeaderLogRecord | { readonly type: 'started' };

/** A member and its state machine. */
export interface HostState {
  member: PrimaryBackup.PrimaryBackupState;
  /** The number of restarts. */
  run: number;
  /** The state machine: the last update that it applied. */
  list: number[];
  /** On the primary: the last update that it proposed. */
  sent: number[] | null;
  timers: Record<string, number>;
}

/**
 * The id of a member's initial store read, which is never answered. Nothing depends on it, and answering would double
 * the state space.
 */
const FIRST_READ = 1;

/** A deadline that is never reached. */
const FAR_FUTURE = 1e15;
const LONG_AGO = -FAR_FUTURE;

type HostEffects = Effects<HostMessage, HostOutput, HostRecord>;

/** Runs one member. */
export class Host implements Machine<HostMessage, HostCommand, HostOutput, HostRecord, HostState> {
  readonly #state: HostState;
  readonly #machine: PrimaryBackup.PrimaryBackupMachine;
  readonly #campaignsAtStart: boolean;
  readonly #writes: HostRecord[] = [];
  readonly #outputs: HostOutput[] = [];
  #commitIndex: number;

  /** @param campaignsAtStart - whether it tries to become the primary as soon as it starts */
  constructor(machine: PrimaryBackup.PrimaryBackupMachine, state: HostState, campaignsAtStart: boolean) {
    this.#machine = machine;
    this.#state = state;
    this.#campaignsAtStart = campaignsAtStart;
    this.#commitIndex = state.member.commitIndex;
  }

  get wakeAt(): number {
    return this.#state.member.timers.election === -Infinity ? 0 : FAR_FUTURE;
  }

  state(): HostState {
    return this.#state;
  }

  step(input: Input<HostMessage, HostCommand>): void {
    if (input.type === 'wake') return this.wakeAt === 0 ? this.#start() : this.#fire();
    if (input.type === 'command') return this.#run(input.command);
    if (input.type !== 'message') return this.#machine.step(input, 0);
    const { from, message } = input;
    if (message.type !== 'answer' && message.type !== 'request')
      this.#machine.step({ type: 'message', from, message }, 0);
    else if (message.type === 'answer' && message.run === this.#state.run) this.#onStoreAnswer(message);
  }

  #onStoreAnswer({ answer }: StoreAnswer): void {
    const { promotion, store, configurations } = this.#state.member;
    this.#run(answer);
    if (promotion?.step !== 'poll') return;
    const message = {
      type: 'pollReply',
      id: store.requests,
      granted: true,
      hearsPrimary: false,
      isPrimary: false,
    } as const;
    const voters = configurations.at(-1)!.configuration.voters.map(({ id }) => id);
    for (const from of [...voters, ...(store.record?.inSync ?? [])])
      this.#machine.step({ type: 'message', from, message }, 0);
  }

  #start(): void {
    const { member } = this.#state;
    member.writeCount += this.#writes.push({ type: 'started' });
    this.#wake();
    if (!this.#campaignsAtStart) return;
    member.timers.election = 0;
    this.#wake();
  }

  #wake(): void {
    this.#machine.step({ type: 'wake' }, 0);
  }

  #fire(): void {
    const { member, timers } = this.#state;
    const [timer, ...backups] = Object.keys(timers)
      .find((name) => timers[name] === 0)!
      .split(' ');
    if (timer === 'review') return this.#review(member.office!, backups);
    if (timer === 'election' || timer === 'quorum') this.#outputs.push({ type: 'spent', on: 'timeouts' });
    if (timer === 'quorum') for (const peer of member.peers) peer.heardAt = LONG_AGO;
    if (timer === 'readAt') member.store.readAt = 0;
    else if (timer === 'endAt') member.promotion!.endAt = 0;
    else member.timers[timer as 'election' | 'quorum' | 'heartbeat'] = 0;
    this.#wake();
  }

  #review(office: Office, keepingUp: readonly NodeId[]): void {
    const { next } = office;
    for (const { id } of this.#state.member.peers) {
      const isClose = keepingUp.includes(id);
      office.lags[id] = { index: Infinity, since: isClose ? 0 : LONG_AGO, isClose, goneUntil: -Infinity };
    }
    office.reviewAt = 0;
    this.#wake();
    if (office.next !== next && office.next !== null) this.#outputs.push({ type: 'spent', on: 'reviews' });
  }

  #run(command: HostCommand): void {
    if (command.type === 'read') this.#outputs.push({ type: 'asked', id: command.id });
    if (command.type !== 'update') return this.#machine.step({ type: 'command', command }, 0);
    const state = this.#state;
    const { id } = command;
    const order = { term: state.member.currentTerm, after: state.sent?.at(-1) ?? 0 };
    state.sent = [...(state.sent ?? state.list), id];
    this.#run({ type: 'proposeInOrder', id, payloads: [Uint8Array.from(state.sent)], order });
  }

  take(): HostEffects {
    const effects = this.#machine.take();
    const state = this.#state;
    const { commitIndex, currentTerm: epoch, log, role } = state.member;
    const entries = log.entries.slice(this.#commitIndex, commitIndex);
    if (entries.length > 0) this.#outputs.push({ type: 'committed', epoch, entries });
    this.#commitIndex = commitIndex;
    if (role !== 'leader') state.sent = null;
    state.timers = Object.fromEntries(armedTimers(state.member).map((name) => [name, FAR_FUTURE]));
    const messages: HostEffects['messages'][number][] = effects.messages.filter(
      ({ message }) => message.type !== 'poll',
    );
    for (const { output, after } of effects.outputs) {
      if (output.type === 'apply') this.#apply(output.entries);
      if ((output.type === 'readRecord' || output.type === 'writeRecord') && output.id > FIRST_READ)
        messages.push({ to: STORE, message: { type: 'request', run: state.run, request: output }, after });
    }
    const writes = [...this.#writes.splice(0), ...effects.writes];
    const outputs = [...this.#outputs.splice(0).map((output) => ({ output, after: 0 })), ...effects.outputs];
    return writes.length + messages.length + outputs.length === 0 ? NOTHING : { writes, messages, outputs };
  }

  #apply(entries: readonly Entry[]): void {
    const { commitIndex, role } = this.#state.member;
    for (const entry of entries) if (entry.type === 'command') this.#state.list = [...entry.data];
    const last = entries.at(-1)!;
    if (last.index > commitIndex) this.#outputs.push({ type: 'ahead', isPrimary: role === 'leader', last });
  }
}

/**
 * Lists the armed timers, named after the member's deadlines. `review n2` is a review at which only `n2` has kept up.
 */
function armedTimers({ timers, promotion, store, role, peers }: PrimaryBackup.PrimaryBackupState): string[] {
  const armed = {
    election: timers.election < Infinity && promotion === null,
    quorum: role === 'leader',
    heartbeat: role === 'leader',
    readAt: role === 'leader' && store.hasFailed && store.request === null,
    endAt: promotion?.step === 'fence',
  };
  const reviews = peers.reduce((all, { id }) => all.flatMap((name) => [name, `${name} ${id}`]), ['review']);
  return [
    ...Object.entries(armed).flatMap(([name, isArmed]) => (isArmed ? name : [])),
    ...(role === 'leader' ? reviews : []),
  ];
}

/** Reduces each deadline to armed or unarmed, and resets irrelevant counters. */
export function normalizeHost({ member }: HostState): void {
  const { timers, store, promotion, office } = member;
  const armed = (at: number): number => (at < Infinity ? FAR_FUTURE : at);
  normalize(member);
  member.random = seedRandom(1);
  member.electionTimeout = 1;
  for (const name of Object.keys(timers) as (keyof typeof timers)[]) timers[name] = armed(timers[name]);
  store.readAt = armed(store.readAt);
  if (store.request === null) store.requests = FIRST_READ; // responses arrive in order, so none is in flight
  if (promotion !== null)
    Object.assign(promotion, { resendAt: armed(promotion.resendAt), endAt: armed(promotion.endAt) });
  if (office !== null) Object.assign(office, { lags: {}, reviewAt: FAR_FUTURE });
}
