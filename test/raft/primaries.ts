import type { Entry, RaftOutput } from '../../src/entries/raft.ts';
import { InvariantViolation } from '../../src/entries/testing.ts';
import type { Application, Host } from './raft-simulation.ts';
import type { Request } from './request-tracker.ts';

/** One period of a server's leadership as the primary. */
interface Leadership {
  readonly epoch: number;
  /** The server's delivered index when the leadership began. */
  readonly delivered: number;
  /** The id of the last proposal, or 0 before the first. */
  lastId: number;
  /** The last update sent. */
  last: Update | null;
}

interface Update {
  readonly turn: Leadership;
  /** The previous update of the same leadership. */
  readonly before: Update | null;
  /** The index at which the update was delivered, or `null` until then. */
  index: number | null;
}

/** The state of `lead()` in one incarnation of a server. */
interface Primary {
  turn: Leadership | null;
  /** Proposals that the machine has not answered. */
  readonly open: Map<number, Leadership>;
}

/**
 * Uses `proposeInOrder` as `lead()` does, and checks deliveries against the properties of primary order (Junqueira,
 * Reed and Serafini, section III). Here a leadership lasts until a proposal is refused, even after its server has
 * stepped down.
 */
export class PrimaryOrderChecker {
  /** How many updates were delivered. */
  updates = 0;
  /** The number of proposals refused as overloaded while later proposals of the same leadership were in flight. */
  overloads = 0;
  readonly #primaries = new WeakMap<Application, Primary>();
  readonly #leaderships: Leadership[] = [];
  readonly #sent = new Map<Uint8Array, Update>();
  /** The update that was delivered at the highest index. */
  #latest: Update | null = null;

  /** Whether the server has an open leadership. Opens one for a leader that has delivered its whole log. */
  leads(host: Host): boolean {
    const primary = this.#primaryOf(host);
    const { role, currentTerm: epoch, log } = host.state();
    const { index: delivered } = host.application;
    if (primary.turn === null && primary.open.size === 0 && role === 'leader' && delivered >= log.lastIndex) {
      primary.turn = { epoch, delivered, lastId: 0, last: null };
      this.#leaderships.push(primary.turn);
      if (this.#latest !== null) checkIntegrity(primary.turn, this.#latest);
    }
    return primary.turn !== null;
  }

  /** The next proposal of a server that {@link leads}. */
  proposal(host: Host, id: number, payloads: readonly Uint8Array[]): Request {
    const primary = this.#primaryOf(host);
    const turn = primary.turn!;
    const order = { term: turn.epoch, after: turn.lastId };
    for (const payload of payloads) this.#sent.set(payload, (turn.last = { turn, before: turn.last, index: null }));
    primary.open.set((turn.lastId = id), turn);
    return { type: 'proposeInOrder', id, payloads, order };
  }

  /** Handles the reply to a proposal. A refusal ends the leadership. */
  answered(host: Host, output: Extract<RaftOutput, { type: 'accepted' | 'refused' }>): void {
    const primary = this.#primaryOf(host);
    const turn = primary.open.get(output.id);
    primary.open.delete(output.id);
    if (output.type !== 'refused' || turn !== primary.turn) return;
    if (output.reason === 'overloaded' && turn.lastId !== output.id) this.overloads++;
    primary.turn = null;
  }

  /** Checks a delivered command. Agreement between servers is checked elsewhere. */
  delivered({ id }: Host, { index, term, data }: Entry & { type: 'command' }): void {
    const update = this.#sent.get(data);
    if (update?.turn.epoch !== term || (update.index ?? index) !== index) {
      throw new InvariantViolation(`integrity: ${id} delivers at ${index} what no primary of epoch ${term} sent there`);
    }
    if (update.index !== null) return;
    update.index = index;
    this.updates++;
    if (term < (this.#latest?.turn.epoch ?? 0)) {
      throw new InvariantViolation(`global primary order: ${id} delivers epoch ${term} after a later one, at ${index}`);
    }
    if (update.before !== null && update.before !== this.#latest) {
      throw new InvariantViolation(`local primary order: ${id} delivers ${index} without the update before it`);
    }
    for (let i = this.#leaderships.length - 1; i >= 0; i--) checkIntegrity(this.#leaderships[i]!, update);
    this.#latest = update;
  }

  #primaryOf({ application }: Host): Primary {
    let primary = this.#primaries.get(application);
    if (primary === undefined) this.#primaries.set(application, (primary = { turn: null, open: new Map() }));
    return primary;
  }
}

/**
 * Primary integrity: before a primary sends, it has delivered every update of earlier epochs that is ever delivered.
 */
function checkIntegrity({ epoch, delivered }: Leadership, { turn, index }: Update): void {
  if (turn.epoch >= epoch || index! <= delivered) return;
  throw new InvariantViolation(`primary integrity: epoch ${epoch} began without ${index} of epoch ${turn.epoch}`);
}
