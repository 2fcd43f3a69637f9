import { always, sometimes, type Model } from '../../../src/entries/testing.ts';

type Decision = 'commit' | 'abort';

/** A participant's state. Changes are never undone, and a dead participant stays dead. */
interface Participant {
  readonly vote: 'yes' | 'no';
  readonly alive: boolean;
  readonly hasVoted: boolean;
  readonly decision: Decision | null;
  /**
   * The decision forwarded to each participant; the participant's own slot records that it received the decision. Empty
   * without forwarding.
   */
  readonly forwarded: readonly (Decision | null)[];
}

interface Coordinator {
  readonly alive: boolean;
  readonly asked: readonly boolean[];
  readonly votes: readonly ('yes' | 'no' | null)[];
  readonly decision: Decision | null;
  readonly sent: readonly (Decision | null)[];
}

/** A state of {@link atomicCommitment}. */
export interface AtomicCommitmentState {
  readonly participants: readonly Participant[];
  readonly coordinator: Coordinator;
}

/**
 * How the decision reaches participants that the coordinator did not notify before it died. `none`: it does not, and
 * they block. `first`: each participant forwards it to all others before applying it. `afterwards`: each applies it
 * before forwarding it, which is a bug.
 */
export type Forwarding = 'none' | 'first' | 'afterwards';

type AddTransition = (action: string, state: AtomicCommitmentState) => void;

/**
 * Atomic commitment after Babaoğlu and Toueg (1993), with simple broadcast (Charpentier's module ACP_SB) or forwarding
 * (ACP_NB, ACP_NB_WRONG). It assumes a perfect, instant failure detector, which no real network provides.
 */
export function atomicCommitment(size: number, forwarding: Forwarding = 'none'): Model<AtomicCommitmentState> {
  const isForwarding = forwarding !== 'none';
  return {
    initial: initialStates(size, isForwarding),
    next(state, to) {
      stepCoordinator(state, to);
      for (let i = 0; i < size; i++) {
        // With forwarding, the published figures count every step once per participant.
        for (let times = isForwarding ? size : 1; times > 0; times--) {
          stepParticipant(state, i, to);
          if (forwarding !== 'first') followCoordinator(state, i, to);
          if (forwarding === 'first') decideWhenForwarded(state, i, to);
          if (isForwarding) abortOnTimeout(state, i, to);
        }
        if (isForwarding)
          for (let j = 0; j < size; j++) if (i !== j) forwardDecision(state, [i, j], forwarding === 'first', to);
      }
    },
    properties: [
      always('all who decide agree', ({ participants }) => {
        return !has(participants, 'commit') || !has(participants, 'abort');
      }),
      always('commit only if all voted yes', ({ participants }) => {
        return !has(participants, 'commit') || participants.every(({ vote }) => vote === 'yes');
      }),
      always('abort only after a no or a fault', ({ participants, coordinator }) => {
        const isClean = coordinator.alive && participants.every(({ vote, alive }) => vote === 'yes' && alive);
        return !has(participants, 'abort') || !isClean;
      }),
      sometimes('all commit', ({ participants }) => participants.every(({ decision }) => decision === 'commit')),
    ],
  };
}

function has(participants: readonly Participant[], decision: Decision): boolean {
  return participants.some((participant) => participant.decision === decision);
}

function initialStates(size: number, isForwarding: boolean): AtomicCommitmentState[] {
  const none = Array<null>(size).fill(null);
  const forwarded = isForwarding ? none : [];
  const coordinator = { alive: true, asked: Array<boolean>(size).fill(false), votes: none, decision: null, sent: none };
  return Array.from({ length: 2 ** size }, (_, votes) => ({
    coordinator,
    participants: none.map((_, i) => {
      const vote = (votes >> i) & 1 ? 'yes' : 'no';
      return { vote, alive: true, hasVoted: false, decision: null, forwarded } as const;
    }),
  }));
}

function stepCoordinator(state: AtomicCommitmentState, to: AddTransition): void {
  const { coordinator, participants } = state;
  const { alive, asked, votes, decision, sent } = coordinator;
  if (!alive) return;
  const become = (action: string, change: Partial<Coordinator>): void =>
    to(`the coordinator ${action}`, { ...state, coordinator: { ...coordinator, ...change } });
  become('dies', { alive: false });
  participants.forEach((participant, i) => {
    if (!asked[i]) become(`asks ${i + 1}`, { asked: asked.with(i, true) });
    if (decision !== null && sent[i] === null) become(`tells ${i + 1}`, { sent: sent.with(i, decision) });
    if (decision !== null || asked.includes(false) || votes[i] !== null) return;
    if (participant.hasVoted) become(`hears ${i + 1}`, { votes: votes.with(i, participant.vote) });
    else if (!participant.alive) become(`misses ${i + 1}`, { decision: 'abort' });
  });
  if (decision !== null || votes.includes(null)) return;
  if (!votes.includes('no')) become('commits', { decision: 'commit' });
  for (const vote of votes) if (vote === 'no') become('aborts', { decision: 'abort' });
}

function withParticipant(state: AtomicCommitmentState, i: number, change: Partial<Participant>): AtomicCommitmentState {
  return { ...state, participants: state.participants.with(i, { ...state.participants[i]!, ...change }) };
}

function stepParticipant(state: AtomicCommitmentState, i: number, to: AddTransition): void {
  const { vote, alive, hasVoted, decision } = state.participants[i]!;
  const { coordinator } = state;
  if (!alive) return;
  to(`${i + 1} dies`, withParticipant(state, i, { alive: false }));
  if (coordinator.asked[i]) to(`${i + 1} votes`, withParticipant(state, i, { hasVoted: true }));
  if (decision !== null) return;
  const abort = (why: string): void => to(`${i + 1} aborts: ${why}`, withParticipant(state, i, { decision: 'abort' }));
  if (hasVoted && vote === 'no') abort('it voted no');
  if (!coordinator.alive && !coordinator.asked[i]) abort('it was not asked');
}

function followCoordinator(state: AtomicCommitmentState, i: number, to: AddTransition): void {
  const { alive, decision } = state.participants[i]!;
  const sentDecision = state.coordinator.sent[i]!;
  if (alive && decision === null && sentDecision !== null)
    to(`${i + 1}: ${sentDecision}`, withParticipant(state, i, { decision: sentDecision }));
}

/** A participant receives the decision, and applies it only after forwarding it to all others. */
function decideWhenForwarded(state: AtomicCommitmentState, i: number, to: AddTransition): void {
  const { alive, forwarded } = state.participants[i]!;
  const sentDecision = state.coordinator.sent[i]!;
  if (!alive) return;
  if (forwarded[i] === null && sentDecision !== null) {
    to(`${i + 1} receives ${sentDecision}`, withParticipant(state, i, { forwarded: forwarded.with(i, sentDecision) }));
  }
  if (!forwarded.includes(null))
    to(`${i + 1}: ${forwarded[i]}`, withParticipant(state, i, { decision: forwarded[i]! }));
}

/**
 * A participant aborts if the coordinator is dead, and no live participant was sent the decision by the coordinator or
 * by a dead participant.
 */
function abortOnTimeout(state: AtomicCommitmentState, i: number, to: AddTransition): void {
  const { participants, coordinator } = state;
  const { alive, decision } = participants[i]!;
  if (!alive || decision !== null || coordinator.alive) return;
  const isCutOff = participants.every((one, j) => {
    if (one.alive) return coordinator.sent[j] === null;
    return one.forwarded.every((sentDecision, k) => !participants[k]!.alive || sentDecision === null);
  });
  if (isCutOff) to(`${i + 1} aborts: there is no news`, withParticipant(state, i, { decision: 'abort' }));
}

/** Participant `i` forwards the decision to `j`, or receives it from `j`. */
function forwardDecision(
  state: AtomicCommitmentState,
  [i, j]: readonly [number, number],
  isFirst: boolean,
  to: AddTransition,
): void {
  const one = state.participants[i]!;
  const other = state.participants[j]!;
  if (!one.alive) return;
  const known = isFirst ? one.forwarded[i]! : one.decision;
  if (known !== null && one.forwarded[j] === null) {
    to(
      `${i + 1} passes ${known} on to ${j + 1}`,
      withParticipant(state, i, { forwarded: one.forwarded.with(j, known) }),
    );
  }
  const received = other.forwarded[i]!;
  if (known !== null || received === null) return;
  const change = isFirst ? { forwarded: one.forwarded.with(i, received) } : { decision: received };
  to(`${i + 1} hears ${received} from ${j + 1}`, withParticipant(state, i, change));
}
