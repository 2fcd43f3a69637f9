import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  plainCommand,
  sessionLimits,
  sessionRules,
  withSessions,
  type SessionMachine,
} from '../../../src/entries/host/sessions.ts';
import { encodeSessionCommand, type SessionCommand } from '../../../src/host/sessions/session-command.ts';
import { budget } from '../../support/budget.ts';
import { bytes, collect, splitChunks, Ledger } from './ledger.ts';

/** A client action: send a new command, retry one, acknowledge the oldest, or send a keep-alive. */
type Move =
  | { readonly do: 'send'; readonly client: number }
  | { readonly do: 'repeat'; readonly client: number; readonly which: number }
  | { readonly do: 'acknowledge'; readonly client: number }
  | { readonly do: 'keepAlive'; readonly client: number };

const CLIENTS = 3;
const client = fc.nat(CLIENTS - 1);
const move: fc.Arbitrary<Move> = fc.oneof(
  { weight: 4, arbitrary: fc.record({ do: fc.constant('send' as const), client }) },
  { weight: 4, arbitrary: fc.record({ do: fc.constant('repeat' as const), client, which: fc.nat(9) }) },
  { weight: 2, arbitrary: fc.record({ do: fc.constant('acknowledge' as const), client }) },
  { weight: 1, arbitrary: fc.record({ do: fc.constant('keepAlive' as const), client }) },
);

/** Converts client actions into session commands, including retries, in send order. */
function commandsOf(moves: readonly Move[]): SessionCommand[] {
  const clients = Array.from({ length: CLIENTS }, (_, i) => ({ session: i + 1, sent: 0, lowest: 1 }));
  return moves.flatMap((action): SessionCommand[] => {
    const state = clients[action.client]!;
    const { session } = state;
    const command = (sequence: number): SessionCommand => {
      const payload = bytes(`${session}/${sequence}`);
      return { type: 'command', stampMs: 5, session, sequence, lowest: state.lowest, payload };
    };
    switch (action.do) {
      case 'send':
        return [command(++state.sent)];
      case 'repeat': {
        const outstanding = state.sent - state.lowest + 1;
        return outstanding < 1 ? [] : [command(state.lowest + (action.which % outstanding))];
      }
      case 'acknowledge':
        if (state.lowest <= state.sent) state.lowest++;
        return [];
      case 'keepAlive':
        return [{ type: 'keepAlive', stampMs: 5, session, lowest: state.lowest }];
    }
  });
}

/** The first commands of each log, which open sessions 1 to `CLIENTS`. */
const opening = Array.from({ length: CLIENTS }, (_, i): SessionCommand => ({ type: 'open', stampMs: 5, id: `c${i}` }));

/** The network's effect on one command: the delay of each delivered copy. With no copies, the command is lost. */
interface DeliveryFault {
  readonly copies: readonly number[];
}
const deliveryFaults: fc.Arbitrary<readonly DeliveryFault[]> = fc.array(
  fc.record({ copies: fc.array(fc.nat(12), { maxLength: 3 }) }),
  { minLength: 60, maxLength: 60 },
);

function shuffled(commands: readonly SessionCommand[], faults: readonly DeliveryFault[]): SessionCommand[] {
  const placed = commands.flatMap((command, i) => {
    const { copies } = faults[i % faults.length]!;
    return copies.map((delay) => ({ command, at: i + delay }));
  });
  return placed.sort((a, b) => a.at - b.at).map(({ command }) => command);
}

/**
 * A reference model that never evicts: it keeps every result, and each client's lowest unacknowledged sequence number.
 */
class ReferenceModel {
  readonly lines: string[] = [];
  readonly #results = new Map<string, string>();
  readonly #lowest = new Map<number, number>();

  /** Returns the command's result, or `null` if none is expected. */
  apply(command: SessionCommand): string | null {
    if (command.type !== 'command' && command.type !== 'keepAlive') return null;
    const lowest = Math.max(this.#lowest.get(command.session) ?? 1, command.lowest);
    this.#lowest.set(command.session, lowest);
    if (command.type === 'keepAlive' || command.sequence < lowest) return null;
    const line = `${command.session}/${command.sequence}`;
    const known = this.#results.get(line);
    if (known !== undefined) return known;
    const result = `${this.lines.push(line)}: ${line}`;
    this.#results.set(line, result);
    return result;
  }
}

/** A member that applies a log in batches, and restarts from a snapshot after some of them. */
class Member {
  ledger = new Ledger();
  machine: SessionMachine = withSessions(this.ledger);
  readonly results: unknown[] = [];

  async feed(log: readonly Uint8Array[], batches: readonly number[], restarts: ReadonlySet<number>): Promise<void> {
    for (let at = 0, turn = 0; at < log.length; turn++) {
      const size = batches[turn % batches.length]!;
      const commands = log.slice(at, at + size).map((data, i) => ({ index: at + i + 1, data }));
      for (const answer of await this.machine.apply(commands)) {
        this.results.push(answer.type === 'result' ? answer.result : null);
      }
      at += size;
      if (restarts.has(turn)) await this.#restart();
    }
  }

  async #restart(): Promise<void> {
    const snapshot = await collect(this.machine.snapshot());
    this.ledger = new Ledger();
    this.machine = withSessions(this.ledger);
    await this.machine.restore(splitChunks(snapshot, 7));
  }
}

const batches = fc.array(fc.integer({ min: 1, max: 9 }), { minLength: 1, maxLength: 9 });
const restarts = fc.array(fc.nat(40), { maxLength: 5 }).map((turns) => new Set(turns));
const moves = fc.array(move, { minLength: 1, maxLength: 60 });

describe('a random log of duplicated, reordered and lost commands', () => {
  it('applies each command at most once and matches a model, under any batching and restarts', async () => {
    await fc.assert(
      fc.property(moves, deliveryFaults, batches, restarts, async (made, faults, sizes, turns) => {
        const log = [...opening, ...shuffled(commandsOf(made), faults)];
        const [member, model] = [new Member(), new ReferenceModel()];
        await member.feed(log.map(encodeSessionCommand), sizes, turns);
        expect(member.results).toEqual(log.map((command) => model.apply(command)));
        expect(member.ledger.lines).toEqual(model.lines);
        expect(new Set(member.ledger.lines).size).toBe(member.ledger.lines.length);
      }),
      { numRuns: budget(50, 300) },
    );
  });
});

const stampMs = fc.oneof(fc.nat(20_000), fc.constantFrom(0, 2 ** 41, 2 ** 53 - 1, 1000, 2000, 3000));
const session = fc.nat(12);
const sequence = fc.integer({ min: 1, max: 6 });
/** Generates any log entry: session commands, limit changes, plain commands and invalid bytes. */
const anyEntry: fc.Arbitrary<Uint8Array> = fc.oneof(
  fc
    .record({ stampMs, session, sequence, ahead: fc.nat(5), text: fc.string({ maxLength: 5 }) })
    .map(({ ahead, text, ...rest }) => {
      const lowest = Math.max(rest.sequence - ahead, 1);
      return encodeSessionCommand({ type: 'command', ...rest, lowest, payload: bytes(text) });
    }),
  fc
    .record({ stampMs, id: fc.constantFrom('a', 'b', 'c', 'd') })
    .map((open) => encodeSessionCommand({ type: 'open', ...open })),
  fc
    .record({ stampMs, session, lowest: sequence })
    .map((alive) => encodeSessionCommand({ type: 'keepAlive', ...alive })),
  fc.record({ stampMs, session }).map((close) => encodeSessionCommand({ type: 'close', ...close })),
  fc
    .record({
      sessionTimeoutMs: fc.constantFrom(1000, 2000, 100_000),
      maxSessions: fc.integer({ min: 1, max: 4 }),
      maxOutstanding: fc.integer({ min: 1, max: 4 }),
      maxResultBytes: fc.integer({ min: 1, max: 8 }),
    })
    .map((limits) => sessionLimits(limits)),
  fc.string().map((text) => plainCommand(bytes(text))),
  fc.constant(sessionRules()),
  fc.uint8Array({ maxLength: 20 }),
);

/** Two sessions, and three results for each. */
const limits = sessionLimits({ maxSessions: 2, maxOutstanding: 3 });

describe('members that are fed the same log', () => {
  it('produce byte-identical snapshots regardless of batching and restarts', async () => {
    await fc.assert(
      fc.property(fc.array(anyEntry, { maxLength: 60 }), batches, restarts, async (log, sizes, turns) => {
        const [one, other] = [new Member(), new Member()];
        await one.feed(log, [1], new Set());
        await other.feed(log, sizes, turns);
        expect(await collect(other.machine.snapshot())).toEqual(await collect(one.machine.snapshot()));
        expect(other.results).toEqual(one.results);
      }),
      { numRuns: budget(50, 500) },
    );
  });

  it('stay within `maxSessions` and `maxOutstanding` under either rules version', async () => {
    const commands = anyEntry.filter((data) => data[0] !== limits[0]);
    await fc.assert(
      fc.property(fc.array(commands, { maxLength: 60 }), batches, fc.boolean(), async (log, sizes, isNew) => {
        const member = new Member();
        await member.feed([...(isNew ? [sessionRules()] : []), limits, ...log], sizes, new Set());
        const { sessions, results } = member.machine.status();
        expect(sessions).toBeLessThanOrEqual(2);
        expect(results).toBeLessThanOrEqual(sessions * 3);
      }),
    );
  });
});
