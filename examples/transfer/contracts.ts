import { defineService, method, type, type ServiceClient } from 'quorate/rpc';

/** A part of a transfer: a bank does it once, however often it is asked to. */
export interface Change {
  readonly transaction: string;
  readonly branch: string;
  readonly account: string;
  /** What is added to the account; below 0 it is taken from it. */
  readonly amount: number;
}

/** How a bank treats its callers. */
export interface Manners {
  /** How long it takes for each change, in milliseconds. */
  readonly slowMs?: number;
  /** Whether it does its work and then answers only one call in three. */
  readonly losesAnswers?: boolean;
}

/** What banks do for the teller. */
export const bank = defineService(
  'bank',
  {
    change: method({ input: type<Change>(), idempotent: true, timeoutMs: 1000 }),
    undo: method({ input: type<Change>(), idempotent: true, timeoutMs: 1000 }),
    balances: method({ output: type<Readonly<Record<string, number>>>(), idempotent: true }),
    behave: method({ input: type<Manners>(), idempotent: true }),
  },
  { exact: true },
);

/** The functions of a bank, for its clients. */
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
  /** Why not; empty if it is done. */
  readonly reason: string;
}

/** What the teller does for customers. */
export const teller = defineService(
  'teller',
  {
    transfer: method({ input: type<Transfer>(), output: type<Receipt>(), idempotent: true, timeoutMs: 2000 }),
  },
  { exact: true },
);

/** The banks of this example. */
export const BANKS = ['north', 'south'] as const;
