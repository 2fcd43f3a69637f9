import { InvalidOptionError, OverloadedError, QuorateError } from '../../../core/errors.ts';
import { oneOf, parseKind, text, type Parse, type ParsersByType } from '../../../core/fields.ts';
import { decision, transaction } from './names.ts';
import type { CommitDecision } from './participant.ts';

/** An audit record of a transaction that an operator ended by hand on a node, before that node knew the decision. */
export interface Settlement {
  readonly transaction: string;
  /** The decision that the operator gave to the participant. */
  readonly settled: CommitDecision;
  /** Who settled the transaction and why, as the operator wrote it. */
  readonly reason: string;
  /** When the operator settled the transaction, in milliseconds since 1970, by the clock of the node. */
  readonly at: number;
  /**
   * The real decision; `null` until this node learns it. If it differs from `settled`, an operator must repair the
   * data. If the real decision was lost with a journal, `settled` takes its place.
   */
  readonly decided: CommitDecision | null;
}

/** A {@link Settlement} as the journal keeps it. */
export type SettlementRecord = Settlement & { readonly type: 'settlement' };

/** The maximum number of settlements retained. */
const MAX_SETTLEMENTS = 1000;

/** The longest reason, in characters. */
const MAX_REASON_LENGTH = 1000;

const parseNumber: Parse<number> = (value) => (typeof value === 'number' ? value : undefined);
const RECORD_PARSERS: ParsersByType<SettlementRecord> = {
  settlement: {
    transaction,
    settled: decision,
    reason: text,
    at: parseNumber,
    decided: /* @__PURE__ */ oneOf<CommitDecision | null>('committed', 'aborted', null),
  },
};

/** Parses a journal record as a settlement. Returns `undefined` for the commit protocol's own records. */
export function parseSettlement(value: unknown): SettlementRecord | undefined {
  return parseKind(value, RECORD_PARSERS);
}

/** @throws InvalidOptionError */
export function checkSettlement(decision: CommitDecision, reason: string): void {
  if (decision !== 'committed' && decision !== 'aborted')
    throw new InvalidOptionError('decision', decision, 'committed or aborted');
  const allowed = `a string of 1 to ${MAX_REASON_LENGTH} characters that says who settles the transaction and why`;
  if (typeof reason !== 'string' || reason.trim() === '' || reason.length > MAX_REASON_LENGTH)
    throw new InvalidOptionError('reason', reason, allowed);
  if (!reason.isWellFormed()) throw new InvalidOptionError('reason', reason, 'a string without lone surrogates');
}

/** The last 1,000 manual settlements on a node. */
export class Settlements {
  readonly #all = new Map<string, Settlement>();

  /** All settlements, oldest first. */
  get all(): readonly Settlement[] {
    return [...this.#all.values()];
  }

  get(transaction: string): Settlement | undefined {
    return this.#all.get(transaction);
  }

  /** Adds or replaces a settlement. Over the limit, evicts the oldest settlement whose decision is known. */
  set({ transaction, settled, reason, at, decided }: Settlement): void {
    this.#all.set(transaction, { transaction, settled, reason, at, decided });
    if (this.#all.size <= MAX_SETTLEMENTS) return;
    const oldest = this.all.find((settlement) => settlement.decided !== null);
    if (oldest !== undefined) this.#all.delete(oldest.transaction);
  }

  /**
   * @throws QuorateError with code `settled` if the transaction was already settled with the opposite decision
   * @throws OverloadedError if the list is full and every entry still awaits its decision
   */
  check(transaction: string, decision: CommitDecision): void {
    const existing = this.#all.get(transaction);
    if (existing !== undefined && existing.settled !== decision)
      throw new QuorateError('settled', `${transaction} was already ${existing.settled} by hand: ${existing.reason}`);
    const isFull = this.#all.size >= MAX_SETTLEMENTS && this.all.every(({ decided }) => decided === null);
    if (existing === undefined && isFull)
      throw new OverloadedError('the number of manually settled transactions that await a decision', MAX_SETTLEMENTS);
  }
}
