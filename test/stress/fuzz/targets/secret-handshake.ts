import { Handshake, type Verdict } from '../../../../src/transport/stream/handshake.ts';
import { encodeRefusal, parseHandshakeFrame } from '../../../../src/transport/stream/hello.ts';
import { createProver } from '../../../../src/transport/stream/prover.ts';
import { concatenate } from '../mutate.ts';
import type { Random } from '../random.ts';
import { ensure, type Target } from '../target.ts';

/** The secret lists that a side can have. The first secret signs, and any secret verifies. */
const SECRETS = [['number one'], ['number two', 'number one'], ['number three'], ['number one', 'number two'], []].map(
  (names) => names.map((name) => `a secret, ${name}`),
);
const PROVERS = SECRETS.map((secrets) => createProver(secrets.length === 0 ? null : secrets));
const REASONS = ['malformed', 'refused-by-peer', 'version', 'cluster', 'own-id', 'unexpected-id', 'unauthenticated'];

/** The actions of a man in the middle. */
const KINDS = ['pass', 'damage', 'repeat', 'repeat of another connection', 'make up'] as const;
/** A flag for a step that does not wait for the receiver to compute its response. */
const NO_WAIT = 0x80;

/** The steps of a complete handshake: 0 delivers the next frame to the acceptor, and 1 to the dialer. */
const FULL_HANDSHAKE = [0, 1, 1, 0, 1];

/**
 * Fuzzes a shared-secret handshake with a man in the middle who lacks the secret. It forwards, corrupts and fabricates
 * frames, and replays frames from this or another connection. The first input byte selects both sides' secrets, and
 * two-byte steps follow.
 */
export const secretHandshake: Target = {
  name: 'secret-handshake',
  valid: (random) => concatenate([secretsOf(random), ...FULL_HANDSHAKE.map((to) => Uint8Array.of(to, random.byte()))]),
  generate(random) {
    const steps: Uint8Array[] = FULL_HANDSHAKE.map((to) => Uint8Array.of(to, random.byte()));
    for (let left = 1 + random.below(3); left > 0; left--)
      steps.splice(random.below(steps.length + 1), 0, step(random));
    return concatenate([secretsOf(random), ...steps]);
  },
  async check(input) {
    const wire = new Wire(input[0] ?? 0);
    for (let at = 1; at < input.length;) at = await wire.step(input, at);
    await wire.settled();
    wire.ensureOpenIfUntampered();
    return wire.sides.every(({ state }) => state === 'open') ? 'accepted' : 'rejected';
  },
};

/** Usually picks compatible secrets. */
function secretsOf(random: Random): Uint8Array {
  return Uint8Array.of(random.oneIn(4) ? random.byte() : random.pick([0, 1, 5, 6, 18]));
}

function step(random: Random): Uint8Array {
  const kind = random.below(KINDS.length);
  const head = Uint8Array.of((random.oneIn(3) ? NO_WAIT : 0) + kind * 2 + random.below(2), random.below(64));
  return kind === KINDS.indexOf('make up') ? concatenate([head, random.bytes(head[1]!)]) : head;
}

/** A connection whose frame delivery is controlled by the input's steps. */
class Wire {
  readonly sides: readonly [acceptor: Side, dialer: Side];
  #tampered = false;
  readonly #pending: Promise<void>[] = [];

  constructor(secrets: number) {
    const [acceptor, dialer] = [secrets % SECRETS.length, Math.floor(secrets / SECRETS.length) % SECRETS.length];
    const neither = SECRETS[acceptor]!.length + SECRETS[dialer]!.length === 0;
    this.sides = [new Side('a', null, acceptor), new Side('b', 'a', neither ? 0 : dialer)];
  }

  /** Runs one step, and returns the offset of the next. */
  async step(input: Uint8Array, start: number): Promise<number> {
    const [head, at] = [input[start]!, input[start + 1] ?? 0];
    const kind = KINDS[(head >> 1) % KINDS.length]!;
    const end = start + 2 + (kind === 'make up' ? at : 0);
    const [side, other] = head % 2 === 0 ? this.sides : ([this.sides[1], this.sides[0]] as const);
    const body = kind === 'make up' ? input.slice(start + 2, end) : await this.#find(kind, at, side, other);
    if (kind !== 'pass') this.#tampered = true;
    const computed = body === undefined ? undefined : side.receive(body, other);
    if (head >= NO_WAIT && computed !== undefined) this.#pending.push(computed);
    else await computed;
    return end;
  }

  async settled(): Promise<void> {
    await Promise.all(this.#pending);
  }

  /** Checks that an untampered handshake succeeds if the secrets are compatible, and is refused otherwise. */
  ensureOpenIfUntampered(): void {
    const [a, b] = this.sides;
    if (this.#tampered || a.taken < b.said.length || b.taken < a.said.length) return;
    const fits = a.secrets.includes(b.secrets[0]!) && b.secrets.includes(a.secrets[0]!);
    const states = `${a.state} and ${b.state}`;
    if (fits) ensure(states === 'open and open', `an untouched handshake ends ${states}`);
    else ensure(states.includes('refused'), `secrets that do not fit end ${states}`);
  }

  async #find(kind: string, at: number, side: Side, other: Side): Promise<Uint8Array | undefined> {
    if (kind === 'repeat of another connection') return (await earlierFrames())[at % FULL_HANDSHAKE.length];
    if (kind === 'repeat') return this.sides.flatMap(({ said }) => said)[at % 8];
    const body = other.said[side.taken];
    if (body === undefined) return undefined;
    side.taken++;
    if (kind === 'pass') return body;
    const damaged = body.slice();
    damaged[at % body.length]! ^= 1 << (at % 8);
    return damaged;
  }
}

let recording: Promise<Uint8Array[]> | null = null;

/** The frames of an earlier handshake between the same nodes, using the first secret. */
function earlierFrames(): Promise<Uint8Array[]> {
  return (recording ??= record());
}

async function record(): Promise<Uint8Array[]> {
  const wire = new Wire(0);
  for (const to of FULL_HANDSHAKE) await wire.step(Uint8Array.of(to, 0), 0);
  const [acceptor, dialer] = wire.sides;
  return [...dialer.said, ...acceptor.said];
}

/** One side of a connection, driven as the transport drives it. */
class Side {
  state: 'waiting' | 'open' | 'refused' = 'waiting';
  readonly handshake: Handshake;
  readonly secrets: readonly string[];
  readonly said: Uint8Array[] = [];
  readonly heard: Uint8Array[] = [];
  /** How many of the other side's frames have been delivered to this side. */
  taken = 0;
  readonly #dialed: boolean;

  constructor(id: string, dialed: string | null, secrets: number) {
    const self = { id, cluster: 'test', incarnation: '1', maxFrameBytes: 1024, prover: PROVERS[secrets]! };
    this.secrets = SECRETS[secrets]!;
    this.handshake = new Handshake(self, dialed, () => null);
    this.#dialed = dialed !== null;
    if (dialed !== null) this.said.push(this.handshake.start(dialed));
  }

  /** Ignores frames that arrive after the handshake has ended. */
  receive(body: Uint8Array, other: Side): void | Promise<void> {
    if (this.state !== 'waiting') return;
    this.heard.push(body);
    const verdict = this.handshake.receive(body);
    if (verdict instanceof Promise) return verdict.then((later) => this.#apply(later, other));
    this.#apply(verdict, other);
  }

  #apply(verdict: Verdict, other: Side): void {
    if (this.state !== 'waiting') return;
    if (verdict.type === 'continue') {
      this.said.push(...verdict.send);
    } else if (verdict.type === 'accepted') {
      this.state = 'open';
      if (this.secrets.length > 0) ensureProven(this, other);
      if (!this.#dialed) this.said.push(this.handshake.acceptance());
    } else {
      this.state = 'refused';
      ensure(REASONS.includes(verdict.reason), `the reason ${verdict.reason} is no known one`);
      ensure(
        verdict.detail !== '' && verdict.detail.length < 1000,
        `the detail has ${verdict.detail.length} characters`,
      );
      if (verdict.notifyPeer) this.said.push(encodeRefusal(verdict.reason));
    }
  }
}

/** Checks that both hellos arrived unmodified, and that this side received the other side's real proof. */
function ensureProven(side: Side, other: Side): void {
  ensure(side.secrets.includes(other.secrets[0]!), 'who is accepted signs with a secret that this side has');
  ensure(
    isSame(side.heard[0], other.said[0]) && isSame(other.heard[0], side.said[0]),
    'the hellos are as they were said',
  );
  ensure(side.heard.length > 1 && other.said.length > 1, 'who is accepted has said a proof');
  const [receivedProof, sentProof] = [side.heard[1]!, other.said[1]!].map(parseHandshakeFrame);
  ensure(
    receivedProof?.type === 'proof' && sentProof?.type === 'proof' && isSame(receivedProof.proof, sentProof.proof),
    "the proof is the other side's",
  );
}

function isSame(a: Uint8Array | undefined, b: Uint8Array | undefined): boolean {
  return a !== undefined && b !== undefined && Buffer.compare(a, b) === 0;
}
