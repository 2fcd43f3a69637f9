import { defineService, method, type, type ServiceClient } from 'quorate/rpc';

/** One leg of a transfer. A bank applies it only once, even if it is retried. */
export interface Change {
  readonly transaction: string;
  readonly branch: string;
  readonly account: string;
  /** The amount to add to the account; negative for a withdrawal. */
  readonly amount: number;
}

/** The faults that a bank simulates. */
export interface BankFaults {
  /** The delay before each change, in milliseconds. */
  readonly slowMs?: number;
  /** Whether to lose two of every three responses, after applying the change. */
  readonly losesAnswers?: boolean;
}

/** The bank service, called by the teller. */
export const bank = defineService('bank', {
  change: method({ input: type<Change>(), idempotent: true, timeoutMs: 1000 }),
  undo: method({ input: type<Change>(), idempotent: true, timeoutMs: 1000 }),
  balances: method({ output: type<Readonly<Record<string, number>>>(), idempotent: true }),
  behave: method({ input: type<BankFaults>(), idempotent: true }),
});

/** A typed client for a bank. */
export type BankClient = ServiceClient<typeof bank.methods>;

/** An account of a bank. */
export interface Account {
  readonly bank: string;
  readonly name: string;
}

/** An order to move money. */
export interface Transfer {
  readonly id: string;
  readonly from: Account;
  readonly to: Account;
  readonly amount: number;
}

/** How a transfer ended. */
export interface Receipt {
  readonly isDone: boolean;
  /** The reason for a failure; empty on success. */
  readonly reason: string;
}

/** The teller service, called by customers. */
export const teller = defineService('teller', {
  transfer: method({ input: type<Transfer>(), output: type<Receipt>(), idempotent: true, timeoutMs: 2000 }),
});

/** The banks of this example. */
export const BANKS = ['north', 'south'] as const;
