/** Both methods return their argument. */
export type Method = 'sync' | 'async';

/** Calls a method of the object of a key. */
export type Call = (key: string, method: Method, text: string) => Promise<unknown>;

/** A way to call an object by its key. Its owner and its caller run in separate processes. */
export interface Contender {
  /** Starts the owner, and returns the address that `connect` needs. */
  serve(): Promise<string>;
  connect(address: string): Promise<Call>;
}

/** The argument and the result of a call, and a published message. */
export const TEXT = 'x'.repeat(128);

export const keyOf = (index: number): string => `key-${index}`;
