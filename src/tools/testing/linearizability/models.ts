/**
 * Sequential models of common objects for the linearizability checker: registers, a key-value store and a lock. In each
 * model, `mistake` validates the shape of an operation, and `hindsight` supplies hints that prune the search.
 */
import { canonicalText, isSame } from './canonical.ts';
import { keyOfValue, keyValueHindsight } from './key-value-hindsight.ts';
import { acceptAny, hasField, validateByOp, expectName, expectOutput } from './validation.ts';
import type { SequentialModel } from './model.ts';

/** An operation on a register. A read returns the value; a write returns nothing. */
export type RegisterInput = { readonly op: 'read' } | { readonly op: 'write'; readonly value: unknown };

/** An operation on a compare-and-set register. `cas` stores `to` if the value is `from`, and returns whether it did. */
export type CasRegisterInput = RegisterInput | { readonly op: 'cas'; readonly from: unknown; readonly to: unknown };

/**
 * An operation on a key-value store. `append` adds to the end of the string under the key. A `delete` returns nothing.
 */
export type KeyValueInput =
  | { readonly op: 'get'; readonly key: string }
  | { readonly op: 'put'; readonly key: string; readonly value: unknown }
  | { readonly op: 'append'; readonly key: string; readonly value: string }
  | { readonly op: 'delete'; readonly key: string };

/** The result of a `get`. `value` is ignored unless `found` is true. Other operations return nothing. */
export type KeyValueOutput = { readonly found: boolean; readonly value?: unknown } | undefined;

/** An operation on a lock. `owner` is the caller; only the owner that acquired the lock can release it. */
export type LockInput = { readonly op: 'acquire' | 'release'; readonly owner: string };

/**
 * The result of an operation on a lock. `acquire` returns the fencing token, or `null` if the lock is held; a blocking
 * `acquire` simply returns later. `release` returns whether the owner held the lock.
 */
export type LockOutput = number | null | boolean;

/** The value of a register. It is wrapped in an object because the value may be `null`. */
export interface Held {
  readonly value: unknown;
}

const validateRegister = validateByOp("'read' or 'write'", { read: acceptAny, get: acceptAny, write: acceptAny });

const validateCasRegister = validateByOp("'read', 'write' or 'cas'", {
  read: acceptAny,
  get: acceptAny,
  write: acceptAny,
  cas: expectOutput('true or false', isBoolean),
});

const validateKeyValue = validateByOp("'get', 'put', 'append' or 'delete'", {
  get: expectName(
    'key',
    expectOutput('{ found: true, value } or { found: false }', (output) => {
      return hasField(output, 'found') && isBoolean((output as { readonly found: unknown }).found);
    }),
  ),
  put: expectName('key', acceptAny),
  append: expectName('key', acceptAny),
  delete: expectName('key', acceptAny),
});

const validateLock = validateByOp("'acquire' or 'release'", {
  acquire: expectName(
    'owner',
    expectOutput('a fencing token, or null', (output) => output === null || typeof output === 'number'),
  ),
  release: expectName('owner', expectOutput('true or false', isBoolean)),
});

function isBoolean(value: unknown): boolean {
  return typeof value === 'boolean';
}

const isRead = ({ op }: { readonly op: string }): boolean => op === 'read' || op === 'get';

/**
 * The model of a register: one value that is read and written as a whole. Each read must return the value of the last
 * write before it. Values are plain data and are compared by content. For many registers, use {@link keyValueModel},
 * which checks each key separately.
 *
 * @param initial - the value that a read returns before the first write
 */
export function registerModel(initial: unknown = null): SequentialModel<Held, RegisterInput, unknown> {
  return {
    init: () => ({ value: initial }),
    step: stepRegister,
    key: ({ value }) => canonicalText(value),
    isRead,
    mistake: validateRegister,
  };
}

function stepRegister(state: Held, input: RegisterInput, output: unknown): Held | null {
  if (input.op === 'write') return { value: input.value };
  return output === undefined || isSame(output, state.value) ? state : null;
}

/**
 * The model of a register with compare-and-set. Record a `cas` that returned `false` as `ok`: the check then verifies
 * that the value differed from `from`.
 *
 * @param initial - the value that a read returns before the first write
 */
export function casRegisterModel(initial: unknown = null): SequentialModel<Held, CasRegisterInput, unknown> {
  const step = (state: Held, input: CasRegisterInput, output: unknown): Held | null => {
    if (input.op !== 'cas') return stepRegister(state, input, output);
    const matches = isSame(state.value, input.from);
    if (output !== undefined && output !== matches) return null;
    return matches ? { value: input.to } : state;
  };
  const isReading = (input: CasRegisterInput, output: unknown): boolean =>
    isRead(input) || (input.op === 'cas' && output === false);
  return { ...registerModel(initial), step, isRead: isReading, mistake: validateCasRegister };
}

/** The state of one key in the model of a key-value store. */
export interface KeyValueState {
  readonly found: boolean;
  readonly value: unknown;
}

const ABSENT: KeyValueState = { found: false, value: null };

/**
 * The model of a key-value store. Each key is checked separately. Values are plain data. `append` adds to the string
 * under a key, so a read shows the order in which writes took effect; a missing or non-string value counts as empty.
 * Operations on several keys need a model without partitions.
 */
export function keyValueModel(): SequentialModel<KeyValueState, KeyValueInput, KeyValueOutput> {
  return {
    init: () => ABSENT,
    step: stepKeyValue,
    key: keyOfValue,
    partition: ({ key }) => key,
    isRead,
    mistake: validateKeyValue,
    hindsight: (operations) => keyValueHindsight(operations, stepKeyValue),
  };
}

function stepKeyValue(state: KeyValueState, input: KeyValueInput, output: KeyValueOutput): KeyValueState | null {
  switch (input.op) {
    case 'put':
      return { found: true, value: input.value };
    case 'append':
      return { found: true, value: (typeof state.value === 'string' ? state.value : '') + input.value };
    case 'delete':
      return ABSENT;
    case 'get': {
      if (output === undefined) return state;
      const fits = output.found === state.found && (!state.found || isSame(output.value, state.value));
      return fits ? state : null;
    }
  }
}

/** The state of a lock in the model: its holder, and the highest fencing token known to have been issued. */
export interface LockState {
  readonly holder: string | null;
  readonly token: number;
}

/**
 * The model of an exclusive lock with fencing tokens. Tokens are whole numbers that grow from one holder to the next;
 * gaps are allowed. A `release` by another owner returns `false`, and an `acquire` by the current holder returns
 * `null`.
 *
 * If a lease can expire, record a `release` by its owner with an unknown outcome, called when the lease begins. It may
 * then take effect at any later moment. The model has no partitions: check several locks one by one.
 */
export function lockModel(): SequentialModel<LockState, LockInput, LockOutput> {
  return {
    init: () => ({ holder: null, token: 0 }),
    step: stepLock,
    key: ({ holder, token }) => `${token} ${holder === null ? 'free' : JSON.stringify(holder)}`,
    isRead: (_input, output) => output === null || output === false,
    mistake: validateLock,
  };
}

function stepLock(state: LockState, { op, owner }: LockInput, output: LockOutput | undefined): LockState | null {
  if (op === 'release') {
    const isHolder = state.holder === owner;
    if (output !== undefined && output !== isHolder) return null;
    return isHolder ? { ...state, holder: null } : state;
  }
  if (state.holder !== null) return output === undefined || output === null ? state : null;
  if (output === undefined) return { holder: owner, token: state.token + 1 }; // the real token is at least this
  return typeof output === 'number' && output > state.token ? { holder: owner, token: output } : null;
}
